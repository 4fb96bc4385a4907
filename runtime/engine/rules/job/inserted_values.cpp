#include "runtime/engine/rules/job/inserted_values.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/model/access/param_origin.hpp"
#include "runtime/model/step_types/strict_code.hpp"
#include "runtime/params/coerce.hpp"
#include "runtime/params/evaluation.hpp"
#include "runtime/params/interpolate.hpp"
#include "runtime/params/typed_reference.hpp"

#include <algorithm>

namespace tutti::engine {

namespace {

/// Collects the values of the references, and replaces each by a byte that UTF-8 does not use.
class splitting_scope final : public params::scope {
public:
  static constexpr char gap = '\xff';

  splitting_scope(const model::param_map& own, const step_scope& in) : own_(own), in_(in) {}

  result<model::value> resolve(std::string_view name) override {
    const std::string key{name};
    params::origin_trace trace;
    in_.trace = &trace;
    const auto reference = model::make_param(model::value{"${" + key + "}"});
    auto typed = reference;
    typed.meta.set(std::string{params::keep_type_field}, "true");
    const auto found
      = TUTTI_TRY(evaluate_entries(key, {{key, reference}, {"$typed", typed}}, in_, &own_));
    const auto* origin = trace.entries.find(key);
    auto text = params::to_text(*found.find(key));
    const auto is_unchecked = origin != nullptr && (*origin & model::origin::special) != 0
                              && !model::origin::is_inert_text(text) && !is_default(key, text);
    values.push_back({key, std::move(text), is_unchecked, params::to_text(*found.find("$typed"))});
    return model::value{std::string(1, gap)};
  }

  result<model::value> call(std::string_view, const std::vector<std::string>&) override {
    return error{ec::internal, "a string cannot call a function"};
  }

  std::vector<inserted_value> values;

private:
  /// A form sends back the values that the author has written.
  bool is_default(const std::string& name, const std::string& text) const {
    const auto& declared = in_.run->workflow->workflow.params;
    const auto* param = declared ? declared->find(name) : nullptr;
    return param != nullptr && param->literal == model::value{text};
  }

  const model::param_map& own_;
  step_scope in_;
};

/// Adds what a shell runs of a command. A string is a script, and a list has one after `sh -c`.
void add_shell_code(const std::optional<model::value>& command,
                    const std::optional<model::value>& more, std::vector<std::string>& code) {
  std::vector<std::string> arguments;
  for (const auto& part : {command, more}) {
    if (const auto* script = part ? part->as<std::string>() : nullptr)
      code.push_back(*script);
    if (const auto* words = part ? part->as<std::vector<std::string>>() : nullptr)
      arguments.insert(arguments.end(), words->begin(), words->end());
  }
  const auto shells = model::step_types::shells_of_arguments(arguments);
  for (std::size_t i = 0; i < arguments.size(); ++i)
    if (!shells[i].empty())
      code.push_back(arguments[i]);
}

std::vector<std::string> written_code(const model::param_map& params, model::step_type type) {
  std::vector<std::string> code;
  if (type == model::step_type::shell)
    for (const auto* name : {"script", "command"})
      if (const auto* param = params.find(name))
        add_shell_code(param->literal, {}, code);
  if (type == model::step_type::kubernetes || type == model::step_type::notebook) {
    add_shell_code(written_entry(params, "kubernetes", "command"),
                   written_entry(params, "kubernetes", "args"), code);
    add_shell_code(written_entry(params, "kubernetes", "entrypoint"),
                   written_entry(params, "notebook", "init_command"), code);
  }
  return code;
}

} // namespace

result<split_text> split_at_references(std::string_view written, const model::param_map& own,
                                       const step_scope& in) {
  splitting_scope names{own, in};
  const auto outline = TUTTI_TRY(params::interpolate(written, names));
  if (std::ranges::count(outline, splitting_scope::gap) != std::ssize(names.values))
    return bad_request("a setting of the step is not valid UTF-8");
  split_text parts{{}, std::move(names.values)};
  auto* literal = &parts.prefix;
  auto next = parts.values.begin();
  for (const auto character : outline)
    if (character == splitting_scope::gap)
      literal = &(next++)->suffix;
    else
      literal->push_back(character);
  return parts;
}

std::optional<model::value> written_entry(const model::param_map& params, std::string_view map,
                                          std::string_view key) {
  const auto* param = params.find(map);
  if (param == nullptr || !param->literal)
    return std::nullopt;
  if (const auto* strings = param->literal->as<model::string_map>(); strings && strings->find(key))
    return model::value{*strings->find(key)};
  const auto* entries = param->literal->as<model::param_map>();
  const auto* entry = entries != nullptr ? entries->find(key) : nullptr;
  return entry != nullptr && !entry->expression ? entry->literal : std::nullopt;
}

error unchecked_value_error(const inserted_value& value, std::string_view place,
                            std::string_view remedy) {
  return with_reason(bad_request("the supplied value of [" + value.name
                                 + "] has special characters, and would be pasted into "
                                 + std::string{place} + "; " + std::string{remedy}
                                 + ", or add the param to access_control.open_params"),
                     error_reason::invalid_parameter, {{"param", value.name}});
}

status check_pasted_code(const model::param_map& evaluated, const step_scope& in) {
  const auto is_special = [](const auto& param) {
    return (param.second.origin & model::origin::special) != 0;
  };
  if (std::none_of(evaluated.begin(), evaluated.end(), is_special))
    return unit{};
  for (const auto& code : written_code(evaluated, in.definition->type)) {
    const auto parts = TUTTI_TRY(split_at_references(code, evaluated, in));
    for (const auto& value : parts.values)
      if (value.is_unchecked)
        return unchecked_value_error(value, "the script as code",
                                     "read it from the environment, as in \"$$" + value.name
                                       + "\", use the strict format (tutti: 2)");
  }
  return unit{};
}

} // namespace tutti::engine
