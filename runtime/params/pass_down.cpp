#include "runtime/params/pass_down.hpp"

#include "runtime/params/interpolate.hpp"
#include "runtime/params/limits.hpp"
#include "runtime/params/merge.hpp"

#include <algorithm>

namespace tutti::params {

namespace {

using model::param;
using model::param_map;
using model::value;

/// A MAP keeps the definitions of its entries, with their results.
value map_literal(const param_map& definitions, const model::value_map& results) {
  param_map out;
  out.reserve(results.size());
  for (const auto& [name, x] : results) {
    auto entry = model::make_param(x);
    if (const auto* old = definitions.find(name)) {
      const auto* inner = x.as<model::value_map>();
      const auto* nested = old->literal ? old->literal->as<param_map>() : nullptr;
      if (inner && nested)
        entry.literal = map_literal(*nested, *inner);
      entry.mode = old->mode;
      entry.source = old->source;
      entry.validator = old->validator;
      entry.tags = old->tags;
    }
    out.append(name, std::move(entry));
  }
  return value{std::move(out)};
}

void escape_literal(value& x) {
  if (auto* text = std::get_if<std::string>(&x.v)) {
    *text = escape_dollars(*text);
  } else if (auto* texts = std::get_if<std::vector<std::string>>(&x.v)) {
    for (auto& item : *texts)
      item = escape_dollars(item);
  } else if (auto* pairs = std::get_if<model::string_map>(&x.v)) {
    model::string_map escaped;
    for (const auto& [key, item] : *pairs)
      escaped.append(escape_dollars(key), escape_dollars(item));
    *pairs = std::move(escaped);
  } else if (auto* entries = std::get_if<param_map>(&x.v)) {
    for (auto& [name, entry] : *entries)
      if (entry.literal)
        escape_literal(*entry.literal);
  }
}

void strip_results(param& x) {
  x.evaluated_result.reset();
  x.evaluated_time.reset();
  x.meta.clear();
}

} // namespace

param to_definition(const param& evaluated) {
  auto out = evaluated;
  strip_results(out);
  if (!evaluated.evaluated_result)
    return out;
  const auto* results = evaluated.evaluated_result->as<model::value_map>();
  const auto* definitions = evaluated.literal ? evaluated.literal->as<param_map>() : nullptr;
  out.literal = results && definitions ? map_literal(*definitions, *results)
                                       : model::make_param(*evaluated.evaluated_result).literal;
  out.expression.reset();
  return out;
}

param to_final_definition(const param& evaluated) {
  auto out = to_definition(evaluated);
  if (evaluated.evaluated_result && out.literal)
    escape_literal(*out.literal);
  return out;
}

status restore(param_map& out, const param_map& previous) {
  param_map definitions;
  definitions.reserve(previous.size());
  for (const auto& [name, x] : previous) {
    if (is_reserved_name(name))
      continue;
    if (x.mode != model::param_mode::immutable) {
      definitions.append(name, to_final_definition(x));
      continue;
    }
    strip_results(definitions.append(name, x));
  }
  return merge(out, definitions, {model::param_source::system, false, true});
}

param_map pass_down(const parent_params& in) {
  // The params of an iteration are not evaluated again.
  const auto convert = in.iteration ? to_definition : to_final_definition;
  param_map out;
  if (in.workflow)
    for (const auto& [name, x] : *in.workflow)
      if (!in.explicit_params
          || std::find(in.always_pass_down.begin(), in.always_pass_down.end(), name)
               != in.always_pass_down.end())
        out.append(name, convert(x));
  if (in.step && in.step_definition)
    for (const auto& [name, x] : *in.step)
      if (in.step_definition->contains(name))
        out.set(name, convert(x));
  if (in.iteration) {
    out.erase("loop_params");
  } else {
    out.erase("subworkflow_id");
    out.erase("subworkflow_version");
  }
  return out;
}

} // namespace tutti::params
