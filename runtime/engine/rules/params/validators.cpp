#include "runtime/engine/rules/params/validators.hpp"

#include "runtime/base/text.hpp"
#include "runtime/model/access/param_origin.hpp"
#include "runtime/model/strict_params.hpp"

#include <array>
#include <utility>

// Evaluates the `validator` of a param. Numeric annotations such as `@Min(1)` are translated to SEL
// conditions. Maestro stores validators without enforcing them, so existing definitions may violate
// their own. Only values that a caller has supplied are therefore checked, and a default that fails
// gets just a warning. In the strict format, a validator checks every value except its default.
namespace tutti::engine {

namespace {

bool is_empty_value(const model::value& x, bool blanks_count) {
  if (const auto* text = x.as<std::string>())
    return blanks_count ? text->find_first_not_of(" \t\r\n") == std::string::npos : text->empty();
  if (const auto* texts = x.as<std::vector<std::string>>())
    return texts->empty();
  if (const auto* numbers = x.as<model::int_seq>())
    return numbers->empty();
  if (const auto* numbers = x.as<std::vector<double>>())
    return numbers->empty();
  if (const auto* flags = x.as<std::vector<bool>>())
    return flags->empty();
  if (const auto* entries = x.as<model::string_map>())
    return entries->empty();
  if (const auto* entries = x.as<model::value_map>())
    return entries->empty();
  return x.is_null();
}

/// The condition that a numeric annotation stands for; any other validator as it is.
std::string validator_condition(const std::string& validator) {
  using pair = std::pair<std::string_view, std::string_view>;
  constexpr std::array<pair, 4> signs{{{"@positive", "param > 0"},
                                       {"@positiveorzero", "param >= 0"},
                                       {"@negative", "param < 0"},
                                       {"@negativeorzero", "param <= 0"}}};
  const auto name = lower(validator);
  for (const auto& [annotation, condition] : signs)
    if (name == annotation)
      return std::string{condition};
  if (name.starts_with("@min(") || name.starts_with("@max("))
    return (name.starts_with("@min(") ? "param >= " : "param <= ") + name.substr(4);
  return validator;
}

model::param evaluated_param(const model::value& result, model::param_origin origin) {
  auto out = model::make_param(result);
  out.evaluated_result = result;
  out.evaluated_time = 0;
  out.origin = origin;
  return out;
}

status check_supplied_value(const std::string& name, const model::param& declared,
                            const model::param& value, const condition_check& holds) {
  const auto is_strict = model::has_strict_validator(declared)
                         && value.evaluated_result != declared.literal;
  if ((value.origin == 0 && !is_strict) || !value.evaluated_result)
    return unit{};
  const auto good = declared.validator ? validator_holds(*declared.validator, value, holds)
                                       : result<bool>{true};
  if (good && !*good)
    return bad_request("the value of param [" + name + "] violates its validator ["
                       + *declared.validator + "]");
  // Maestro stores any string as a validator. One that cannot be evaluated therefore rejects only
  // the values of callers who have no more than the `run` role, or of any caller if it is strict.
  const auto is_callers = is_strict && value.source != model::param_source::definition;
  if (!good && (is_callers || model::origin::is_restricted_or_listed(value.origin)))
    return bad_request("the validator [" + *declared.validator + "] of param [" + name
                       + "] cannot be evaluated: " + good.error().message);
  // The entries of a map can have their own validators and origins.
  const auto* entries = declared.literal ? declared.literal->as<model::param_map>() : nullptr;
  const auto* results = value.evaluated_result->as<model::value_map>();
  if (!entries || !results)
    return unit{};
  const auto* merged = value.literal ? value.literal->as<model::param_map>() : nullptr;
  for (const auto& [key, entry] : *entries) {
    const auto* result = results->find(key);
    const auto* tracked = merged ? merged->find(key) : nullptr;
    if (!result)
      continue;
    const auto item = evaluated_param(*result, tracked ? tracked->origin : value.origin);
    TUTTI_TRY(check_supplied_value(std::string{name}.append(".").append(key), entry, item, holds));
  }
  return unit{};
}

void add_validator_hints(const std::string& owner, const std::optional<model::param_map>& declared,
                         std::vector<std::string>& out) {
  if (!declared)
    return;
  // The basic evaluator cannot run for long. A validator that it cannot evaluate gets no warning.
  const auto holds = [](const std::string& condition, const model::param& value) {
    return params::evaluate_condition("validator", condition, {}, {{"param", value}}, 0);
  };
  for (const auto& [name, x] : *declared) {
    const auto* text = x.literal ? x.literal->as<std::string>() : nullptr;
    // An empty default with a validator is the usual way to ask for a value.
    const auto is_constant = text ? !text->empty() && text->find('$') == std::string::npos
                                  : x.literal && x.literal->as<std::int64_t>();
    if (!x.validator || !is_constant)
      continue;
    if (const auto good = validator_holds(*x.validator, evaluated_param(*x.literal, 0), holds);
        good && !*good)
      out.push_back(std::string{owner}
                      .append("param [")
                      .append(name)
                      .append("]: the default violates the validator [")
                      .append(*x.validator)
                      .append("], which applies only to values that callers supply"));
  }
}

void add_step_validator_hints(const std::vector<model::step>& steps,
                              std::vector<std::string>& out) {
  for (const auto& step : steps) {
    add_validator_hints("step [" + step.id + "], ", step.params, out);
    if (step.steps)
      add_step_validator_hints(*step.steps, out);
  }
}

} // namespace

result<bool> validator_holds(const std::string& validator, const model::param& value,
                             const condition_check& holds) {
  const auto name = lower(validator);
  if (name == "@notnull")
    return !value.evaluated_result->is_null();
  if (name == "@notempty" || name == "@notblank")
    return !is_empty_value(*value.evaluated_result, name == "@notblank");
  return holds(validator_condition(validator), value);
}

status check_supplied_values(const model::param_map& declared, const model::param_map& evaluated,
                             const params::step_inputs& scope, std::int64_t now) {
  const auto holds = [&](const std::string& condition, const model::param& value) {
    auto own = evaluated;
    own.set("param", value);
    return params::evaluate_condition("validator", condition, scope, own, now);
  };
  for (const auto& [name, x] : declared)
    if (const auto* value = evaluated.find(name); value && (value->origin != 0 || x.validator))
      TUTTI_TRY(check_supplied_value(name, x, *value, holds));
  return unit{};
}

std::vector<std::string> validator_hints(const model::workflow& definition) {
  std::vector<std::string> out;
  add_validator_hints({}, definition.params, out);
  add_step_validator_hints(definition.steps, out);
  return out;
}

} // namespace tutti::engine
