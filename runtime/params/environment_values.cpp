#include "runtime/params/environment_values.hpp"

#include "runtime/base/text.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/params/interpolate.hpp"
#include "runtime/params/references.hpp"

#include <boost/json.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace tutti::params {

namespace {

/// The settings of step types whose entries are named arguments.
constexpr std::array argument_settings{"args", "params", "vars"};

/// The reader of params would cut 1.5 to 1, and take 2 for true.
// NOLINTNEXTLINE(misc-no-recursion): one level, for the elements of an array
bool has_exact_param_type(const boost::json::value& value, model::param_type type) {
  using enum model::param_type;
  // NOLINTNEXTLINE(misc-no-recursion): see above
  const auto is_array_of = [&](model::param_type element) {
    auto fits = value.is_array();
    for (std::size_t i = 0; fits && i < value.get_array().size(); ++i)
      fits = has_exact_param_type(value.get_array()[i], element);
    return fits;
  };
  switch (type) {
    case integer:
      return value.is_int64();
    case boolean:
      return value.is_bool();
    case long_array:
      return is_array_of(integer);
    case boolean_array:
      return is_array_of(boolean);
    default:
      return !value.is_null();
  }
}

/// A string stands for the JSON in it, unless the param is a string.
std::optional<model::value> environment_literal(const std::string& json, model::param_type type) {
  auto value = model::parse_text(json);
  if (value && json.starts_with('"') && type != model::param_type::text)
    value = model::parse_text(value->get_string().subview());
  else if (!json.starts_with('"') && type == model::param_type::text)
    return model::value{json};
  if (!value || !has_exact_param_type(*value, type))
    return std::nullopt;
  boost::json::object written;
  written["type"] = std::string{to_string(type)};
  written["value"] = std::move(*value);
  const auto param = model::from_json<model::param>(written);
  return param ? param->literal : std::nullopt;
}

status set_environment_value(model::param& target, const std::string& name,
                             const std::string& json) {
  target.literal = environment_literal(json, target.type);
  target.expression.reset();
  if (target.literal)
    return unit{};
  return bad_request(fmt::format("the environment sets the param [{}] to {}, but its type is {}",
                                 name, json, to_string(target.type)));
}

/// The literal of a param, if there is one of this type. It is as const as `params`.
template <class Literal, class Params>
auto* literal_named(Params* params, std::string_view name) {
  auto* found = params ? params->find(name) : nullptr;
  return std::get_if<Literal>(found && found->literal ? &found->literal->v : nullptr);
}

const model::value* result_named(const model::param_map* params, std::string_view name) {
  const auto* found = params ? params->find(name) : nullptr;
  return found && found->evaluated_result ? &*found->evaluated_result : nullptr;
}

/// Null if there is no such entry.
model::value result_entry(const model::value* map, std::string_view name) {
  if (const auto* strings = map ? map->as<model::string_map>() : nullptr;
      strings && strings->contains(name))
    return {*strings->find(name)};
  const auto* entries = map ? map->as<model::value_map>() : nullptr;
  return entries && entries->contains(name) ? *entries->find(name) : model::value{};
}

std::string_view settings_name_of(model::step_type type) {
  const auto* descriptor = model::step_types::find(type);
  const auto* map = descriptor ? model::step_types::map_spec(*descriptor) : nullptr;
  return map ? std::string_view{map->name} : std::string_view{};
}

bool comes_from_files(const model::param* param) {
  using enum model::param_source;
  return param != nullptr
         && (param->source == definition || param->source == template_schema
             || param->source == system_default);
}

bool is_constant_of_files(const model::param* param) {
  return comes_from_files(param) && param->literal && param_references(*param).empty();
}

/// In a step of the Python SDK, an entry of `args` may be only an operand of the argument. The SDK
/// then checks the result.
bool is_whole_argument(const model::param_map* settings, const std::string& name) {
  const auto* plan = literal_named<std::string>(settings, "runner");
  return plan == nullptr
         || std::ranges::any_of(std::array{"str", "int", "float", "bool"}, [&](const char* type) {
              return plan->find(fmt::format(R"("{0}":["input","{0}","{1}")", name, type))
                     != std::string::npos;
            });
}

/// Empty for other JSON.
std::string string_in_json(const std::string& json) {
  const auto value = model::parse_text(json);
  return value && value->is_string() ? std::string{value->get_string()} : std::string{};
}

status replace_constant_arguments(model::param_map* settings, const std::string& name,
                                  const std::string& json) {
  for (const auto* setting : argument_settings) {
    if (auto* entries = literal_named<model::param_map>(settings, setting);
        entries && is_constant_of_files(entries->find(name)) && is_whole_argument(settings, name))
      TUTTI_TRY(set_environment_value(*entries->find(name), name, json));
    auto* strings = literal_named<model::string_map>(settings, setting);
    if (auto* text = strings ? strings->find(name) : nullptr;
        text && comes_from_files(settings->find(setting)) && references_in(*text).empty())
      *text = json.starts_with('"') ? string_in_json(json) : json;
  }
  return unit{};
}

/// The strings that the files give a step under this name, as a param, an argument or a loop value.
std::vector<std::string> strings_under_name(const model::param_map& evaluated,
                                            std::string_view settings_name,
                                            const std::string& name) {
  std::vector<std::string> found;
  const auto add = [&](const model::value& value) {
    if (const auto* text = value.as<std::string>())
      found.push_back(*text);
  };
  if (comes_from_files(evaluated.find("loop_params"))) {
    const auto values = result_entry(result_named(&evaluated, "loop_params"), name);
    if (const auto* all = values.as<std::vector<std::string>>())
      found = *all;
    add(values);
  }
  if (const auto* own = result_named(&evaluated, name);
      own && comes_from_files(evaluated.find(name)))
    add(*own);
  if (!comes_from_files(evaluated.find(settings_name))
      || !is_whole_argument(literal_named<model::param_map>(&evaluated, settings_name), name))
    return found;
  for (const auto* setting : argument_settings) {
    const auto arguments = result_entry(result_named(&evaluated, settings_name), setting);
    add(result_entry(&arguments, name));
  }
  return found;
}

/// Whether it contains the value of `name`, or is another of the values or an element of one.
bool is_derived_from(const ordered_map<std::string>& values, const std::string& name,
                     const std::string& text) {
  const auto quoted = to_json_text({text});
  return lower(text).find(lower(string_in_json(*values.find(name)))) != std::string::npos
         || std::ranges::any_of(values, [&](const auto& entry) {
              return entry.second.find(quoted) != std::string::npos;
            });
}

/// The environment's own values, with their references resolved as in the step.
ordered_map<std::string> values_in_step(const model::param_map& evaluated, step_inputs in) {
  auto values = in.instance.environment->params;
  in.trace = nullptr;
  for (auto& [name, json] : values) {
    const auto text = string_in_json(json);
    if (text.find('$') == std::string::npos)
      continue;
    if (const auto resolved = evaluate_entries(name, {{"value", model::make_param({text})}}, in,
                                               &evaluated, in.instance.run_ts))
      json = to_json_text(*resolved->find("value"));
  }
  return values;
}

} // namespace

status replace_defaults(model::param_map& defaults, const model::environment_values& environment) {
  for (const auto& [name, json] : environment.params)
    if (auto* param = defaults.find(name))
      TUTTI_TRY(set_environment_value(*param, name, json));
  return unit{};
}

status apply_environment(model::param_map& merged, const step_inputs& in) {
  const auto* environment = in.instance.environment;
  if (environment == nullptr)
    return unit{};
  const auto replaces_constants = environment->is_strict && !environment->is_in_call;
  for (const auto& [name, json] : environment->params) {
    auto* param = merged.find(name);
    // Otherwise the template has taken the workflow's value, which a start may have set.
    const auto is_default = param && param->source == model::param_source::template_schema
                            && result_named(in.workflow_params, name) == nullptr;
    if (is_default || (replaces_constants && is_constant_of_files(param)))
      TUTTI_TRY(set_environment_value(*param, name, json));
    if (replaces_constants)
      TUTTI_TRY(replace_constant_arguments(
        literal_named<model::param_map>(&merged, settings_name_of(in.step.type)), name, json));
  }
  return unit{};
}

status check_environment_use(const model::param_map& evaluated, const step_inputs& in) {
  if (in.instance.environment == nullptr)
    return unit{};
  const auto of_run = values_in_run(*in.instance.environment, in.workflow_params);
  const auto own = values_in_step(evaluated, in);
  for (const auto& [name, json] : own)
    for (const auto& text : strings_under_name(evaluated, settings_name_of(in.step.type), name))
      if (!text.empty() && !is_derived_from(of_run, name, text)
          && !is_derived_from(own, name, text))
        return bad_request(fmt::format(
          "the param [{0}] is [{1:.200}], which does not contain the environment's value {2:.200}; "
          "derive it from the workflow's param [{0}], or rename it",
          name, text, json));
  return unit{};
}

ordered_map<std::string> values_in_run(const model::environment_values& environment,
                                       const model::param_map* workflow_params) {
  auto values = environment.params;
  for (auto& [name, json] : values)
    if (const auto* own = result_named(workflow_params, name))
      json = to_json_text(*own);
  return values;
}

} // namespace tutti::params
