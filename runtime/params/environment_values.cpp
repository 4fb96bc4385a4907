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
#include <cctype>

// Makes the steps of an environment use its values, such as a staging schema, in place of
// production's (decision 75). It works in two stages.
//
// Before evaluation, a default with the name of one of the environment's params is replaced, and
// so is a constant param or argument of a step. A value that a start has set
// stays. After evaluation, `check_environment_use` examines what the step still has under such a
// name. A computed value cannot be replaced, because `${schema}_audit` is not the schema itself, so
// it must contain the environment's value. Otherwise the step fails before it can write to
// production.
//
// An environment's values are kept as JSON strings by name, which is what `json` means below. A
// param *comes from files* if a definition, a template or a default has set it, and not a start.
namespace tutti::params {

namespace {

/// The settings of step types whose entries are named arguments.
constexpr std::array argument_settings{"args", "params", "vars"};

/// Whether the JSON has the type without a conversion. The reader of params is more lenient: it
/// would cut 1.5 to 1, and take 2 for true.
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

/// Converts an environment's value to the type of a param, or returns nothing. For a param that is
/// no string, a string is parsed once more, so `"5"` fits an integer.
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

/// The entry `name` of an evaluated map, or a null value.
model::value result_entry(const model::value* map, std::string_view name) {
  if (const auto* strings = map ? map->as<model::string_map>() : nullptr;
      strings && strings->contains(name))
    return {*strings->find(name)};
  const auto* entries = map ? map->as<model::value_map>() : nullptr;
  return entries && entries->contains(name) ? *entries->find(name) : model::value{};
}

/// The param that holds the settings of a step type, such as `python` or `sql`. Empty if none does.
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

/// Whether `args[name]` reaches the step's function unchanged. In a step of the Python SDK, the
/// setting `runner` says how each argument is computed, and the entry may be only an operand. The
/// SDK then checks the result. The pattern below matches an argument that is just its input.
bool is_whole_argument(const model::param_map* settings, const std::string& name) {
  const auto* plan = literal_named<std::string>(settings, "runner");
  return plan == nullptr
         || std::ranges::any_of(std::array{"str", "int", "float", "bool"}, [&](const char* type) {
              return plan->find(fmt::format(R"("{0}":["input","{0}","{1}")", name, type))
                     != std::string::npos;
            });
}

/// Parses the text. Returns null if it is no JSON.
boost::json::value json_in_text(std::string_view text) {
  auto value = model::parse_text(text);
  return value ? std::move(*value) : boost::json::value();
}

/// The content of a JSON string. Empty for any other JSON.
std::string string_in_json(const std::string& json) {
  const auto value = json_in_text(json);
  return value.is_string() ? std::string{value.get_string()} : std::string{};
}

boost::json::array elements_or_self(const boost::json::value& value) {
  return value.is_array() ? value.get_array() : boost::json::array(1, value);
}

/// Sets the argument `name` in `args`, `params` and `vars` to the environment's value, if it is a
/// constant. Those maps are stored either as maps of params or as maps of strings.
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

/// A value that a step has under the name of one of the environment's params.
struct passed_value {
  boost::json::value value;
  bool uses_name = false; ///< its definition refers to the param of the same name
};

bool uses_param(const model::param* definition, const std::string& name) {
  return definition != nullptr && param_references(*definition).contains(name);
}

/// The entry `name` of a map, whose evaluated value is `result`.
passed_value passed_entry(const model::param_map* params, std::string_view map,
                          const model::value* result, const std::string& name) {
  const auto* entries = literal_named<model::param_map>(params, map);
  return {json_in_text(to_json_text(result_entry(result, name))),
          entries != nullptr && uses_param(entries->find(name), name)};
}

/// What the files give a step under this name, as a param, an argument or a loop value.
std::vector<passed_value> values_under_name(const model::param_map& evaluated,
                                            std::string_view settings_name,
                                            const std::string& name) {
  std::vector<passed_value> found;
  if (comes_from_files(evaluated.find("loop_params"))) {
    const auto loop = passed_entry(&evaluated, "loop_params",
                                   result_named(&evaluated, "loop_params"), name);
    for (const auto& value : elements_or_self(loop.value))
      found.push_back({value, loop.uses_name});
  }
  if (const auto* own = result_named(&evaluated, name);
      own && comes_from_files(evaluated.find(name)))
    found.push_back({json_in_text(to_json_text(*own)), uses_param(evaluated.find(name), name)});
  const auto* settings = literal_named<model::param_map>(&evaluated, settings_name);
  if (!comes_from_files(evaluated.find(settings_name)) || !is_whole_argument(settings, name))
    return found;
  for (const auto* setting : argument_settings) {
    const auto arguments = result_entry(result_named(&evaluated, settings_name), setting);
    found.push_back(passed_entry(settings, setting, &arguments, name));
  }
  return found;
}

/// Normalizes a value for a search by whole words: `Sales-PR_1` gives ` sales pr 1 `. The spaces
/// keep `test` from being found in `latest`.
std::string spaced_words(const boost::json::value& value) {
  const auto text = value.is_string() ? std::string{value.get_string()} : model::to_text(value);
  std::string words = " ";
  for (const char letter : lower(text) + ' ')
    if (const auto code = static_cast<unsigned char>(letter);
        !std::ispunct(code) && !std::isspace(code))
      words += letter;
    else if (words.back() != ' ')
      words += ' ';
  return words;
}

/// Whether `value` may have been computed from the environment's value `source`. A string must
/// contain the words of `source`. With `uses_name`, its definition refers to the param, so a part
/// of a word is enough, as in `${schema}2`.
bool is_derived_scalar(const boost::json::value& value, const boost::json::value& source,
                       bool uses_name) {
  if (value.is_string()) {
    const auto words = spaced_words(source);
    return spaced_words(value).find(uses_name ? trimmed(words, " ") : std::string_view{words})
           != std::string::npos;
  }
  // A number or boolean must equal `source`, unless it refers to the param: the result of `rows *
  // 2` does not show its origin. A value of another type is unrelated, and passes.
  const auto typed = source.is_string() ? json_in_text(source.get_string().subview()) : source;
  if (value.is_number() && typed.is_number())
    return uses_name || value.to_number<double>() == typed.to_number<double>();
  return uses_name || !value.is_bool() || !typed.is_bool() || value == typed;
}

/// Whether a step's value is acceptable under `name`, given the environment's `values`. Each
/// element passes if it is empty, if it is a string that any of the values is or has as an element,
/// if it is computed from the list or map of that name, or if `is_derived_scalar` accepts it. A
/// list passes if the environment's value is no list, since the two are then unrelated.
bool is_derived_from(const ordered_map<std::string>& values, const std::string& name,
                     const passed_value& passed) {
  const auto own = json_in_text(*values.find(name));
  if (passed.value.is_array() && !own.is_array())
    return true;
  const auto sources = elements_or_self(own);
  return std::ranges::all_of(elements_or_self(passed.value), [&](const auto& value) {
    const auto has_it = [quoted = model::to_text(value)](const auto& entry) {
      return entry.second.find(quoted) != std::string::npos;
    };
    return value.is_null() || value == ""
           || (value.is_string() && std::ranges::any_of(values, has_it))
           || (own.is_structured() && passed.uses_name)
           || std::ranges::any_of(sources, [&](const auto& source) {
                return is_derived_scalar(value, source, passed.uses_name);
              });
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
  const auto replaces_constants = !environment->is_in_call;
  for (const auto& [name, json] : environment->params) {
    auto* param = merged.find(name);
    // A template's param is a default only if the workflow has no param of that name. Otherwise the
    // template has taken the workflow's value, which a start may have set.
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
  // A step may use the run's value, which a start may have changed, or the environment's own.
  const auto of_run = values_in_run(*in.instance.environment, in.workflow_params);
  const auto own = values_in_step(evaluated, in);
  for (const auto& [name, json] : own)
    for (const auto& passed : values_under_name(evaluated, settings_name_of(in.step.type), name))
      if (!is_derived_from(of_run, name, passed) && !is_derived_from(own, name, passed))
        return bad_request(fmt::format(
          "the param [{0}] is {1:.200}, which does not contain the environment's value {2:.200}; "
          "derive it from the workflow's param [{0}], or rename it",
          name, model::to_text(passed.value), json));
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
