#include "runtime/access/run_params.hpp"

#include "runtime/access/restricted_use.hpp"
#include "runtime/model/access/param_origin.hpp"

#include <algorithm>

// Decides which params a caller with only the role `run` may set. Params end up in commands and
// queries, so an unrestricted value would amount to editing the workflow. Such a caller may set
// declared params, and the dates of a run, to numbers or plain words. `allowed_params` narrows that
// set, and `open_params` lifts the limit on values.
//
// Even a plain word can be dangerous in the wrong place, so each accepted value is marked with its
// origin, and restricted_use.hpp checks where steps use it.
namespace tutti::access {

namespace {

bool is_date_param(const std::string& name) {
  return name == "RUN_TS" || name.starts_with("RUN_DATE") || name.starts_with("TARGET_RUN_");
}

bool is_in_lists(const model::access_control& control, const std::string& name) {
  return std::ranges::count(control.open_params, name) > 0
         || (control.allowed_params && std::ranges::count(*control.allowed_params, name) > 0);
}

/// Null for an expression, and for a param that brings its own result.
const model::value* given_literal(const model::param& x) {
  return x.literal && !x.expression && !x.evaluated_result ? &*x.literal : nullptr;
}

bool is_numeric_string(const model::value* x) {
  const auto* text = x ? x->as<std::string>() : nullptr;
  return text && model::origin::is_decimal_number(*text);
}

/// A number can name a host, so it counts as one only where the author expects a number.
bool is_expected_number(const std::string& name, const model::param* declared,
                        const model::value& given) {
  using enum model::param_type;
  if (declared && declared->type != text && declared->type != string_array)
    return declared->type != map && declared->type != string_map;
  return (is_numeric_string(&given) || given.as<std::int64_t>())
         && (is_date_param(name) || (declared && is_numeric_string(given_literal(*declared))));
}

model::param_origin origin_from_run(const std::string& name, const model::param* declared,
                                    const model::access_control& control, const model::param& x) {
  namespace origin = model::origin;
  const auto* literal = given_literal(x);
  // RUN_TS is a number that a backfill chooses as well.
  if (is_authors_value(declared, x) || (name == "RUN_TS" && !declared && literal))
    return origin::supplied;
  if (origin::is_listed(control, name, literal))
    return origin::supplied | origin::listed;
  if (!literal)
    return origin::supplied | origin::word;
  if (is_expected_number(name, declared, *literal))
    return origin::supplied | origin::number;
  // The merge turns a number into the declared string.
  const auto is_string = literal->as<std::string>() || literal->as<std::vector<std::string>>();
  return is_string ? origin::restricted(*literal) : origin::supplied | origin::word;
}

} // namespace

bool takes_param(const model::workflow& definition, const model::access_control& control,
                 const std::string& name) {
  return (definition.params && definition.params->contains(name)) || is_in_lists(control, name)
         || is_date_param(name);
}

bool is_excluded_param(const model::access_control& control, const std::string& name) {
  return control.allowed_params && !is_in_lists(control, name) && !is_date_param(name);
}

bool is_authors_value(const model::param* declared, const model::param& given) {
  const auto* literal = given_literal(given);
  if (!declared || !literal)
    return false;
  const auto* text = literal->as<std::string>();
  const auto is_named = [&](char quote) {
    return declared->validator->find(quote + *text + quote) != std::string::npos;
  };
  return given.literal == declared->literal
         || (text && declared->validator && declared->mode < model::param_mode::immutable
             && model::origin::is_plain_word(*text) && (is_named('\'') || is_named('"')));
}

std::optional<std::string> params_beyond_run(const model::workflow& definition,
                                             const model::access_control& control,
                                             const model::param_map& given) {
  for (const auto& [name, x] : given) {
    const auto* declared = definition.params ? definition.params->find(name) : nullptr;
    const auto* literal = given_literal(x);
    const auto set = "set the param [" + name + "]";
    if (x.validator && declared && declared->validator && x.validator != declared->validator)
      return set + " with another validator";
    if (std::ranges::count(control.open_params, name) > 0
        || (declared && literal && x.literal == declared->literal))
      continue;
    if (!takes_param(definition, control, name))
      return set + ", as the workflow does not declare it";
    if (is_excluded_param(control, name))
      return set + ", as it is not in access_control.allowed_params";
    if (!literal || !model::origin::is_plain_value(*literal))
      return set
             + " to more than a number or a plain word, as it is not in access_control.open_params";
    if (selects_program(name) && !is_in_lists(control, name) && !is_authors_value(declared, x))
      return set + ", as it chooses what a step runs and is not in access_control.allowed_params";
  }
  return std::nullopt;
}

void mark_restricted(const model::workflow& definition, const model::access_control& control,
                     model::param_map& given) {
  for (auto& [name, x] : given) {
    const auto* declared = definition.params ? definition.params->find(name) : nullptr;
    x.origin = origin_from_run(name, declared, control, x);
    // It would replace the validator of a job template.
    x.validator.reset();
  }
}

void mark_supplied(model::param_map& given) {
  for (auto& [name, param] : given) {
    param.origin |= model::origin::supplied;
    if (const auto* literal = given_literal(param);
        literal == nullptr || !model::origin::is_inert_value(*literal))
      param.origin |= model::origin::special;
  }
}

} // namespace tutti::access
