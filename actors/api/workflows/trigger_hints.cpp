#include "actors/api/workflows/trigger_hints.hpp"

#include "runtime/base/text.hpp"
#include "runtime/dsl/dsl.hpp"
#include "runtime/engine/entities/signal/match.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/params/interpolate.hpp"

#include <boost/json/value.hpp>

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>

// Hints about signal triggers and `start_on`, for mistakes that pass validation and cause damage
// later: a workflow that triggers itself forever, a key that is pasted into a script, arithmetic on
// a date that is a string, waiting only for the last hour of a day, and a run strategy under which
// keys stop each other's runs.
//
// A key comes from outside, for example as a file name, so in a script it can run commands. To find
// that, the keys that can be any string are *tainted*, and the taint follows references through
// params into the strings that an interpreter runs.
namespace tutti::http {

namespace {

/// By the name of a param, the key param of `start_on` whose string it contains.
using key_taints = std::map<std::string, std::string>;

/// The literal value of a param that is a string or a list of strings. Empty for all others.
std::vector<std::string> literal_strings(const model::param* param) {
  if (!param || !param->literal)
    return {};
  if (const auto* text = param->literal->as<std::string>())
    return {*text};
  const auto* list = param->literal->as<std::vector<std::string>>();
  return list ? *list : std::vector<std::string>{};
}

/// The key param whose value one of the strings pastes in, directly or through a tainted param.
/// Null if there is none.
const std::string* pasted_key(const std::vector<std::string>& texts, const key_taints& taints) {
  for (const auto& text : texts)
    for (const auto& name : params::references_in(text))
      if (const auto found = taints.find(name); found != taints.end())
        return &found->second;
  return nullptr;
}

/// Taints the params that refer to a tainted one, such as `path: /data/$file`. It follows a few
/// levels of such references.
void spread_key_taints(const std::optional<model::param_map>& all, key_taints& taints) {
  constexpr auto levels_max = 4;
  for (auto level = 0; all && !taints.empty() && level < levels_max; ++level)
    for (const auto& [name, param] : *all)
      if (const auto* key = pasted_key(literal_strings(&param), taints))
        taints.emplace(name, *key);
}

/// The key params that can be any string: no date, no number, and without a validator.
key_taints unchecked_keys(const model::workflow& definition) {
  key_taints taints;
  for (const auto& trigger : *definition.signal_triggers) {
    const auto* date_key = model::date_key_of(trigger);
    for (const auto& name : trigger.key_params.value_or(std::vector<std::string>{})) {
      const auto* declared = definition.params ? definition.params->find(name) : nullptr;
      if ((!date_key || name != *date_key)
          && (!declared || (declared->type == model::param_type::text && !declared->validator)))
        taints.emplace(name, name);
    }
  }
  spread_key_taints(definition.params, taints);
  return taints;
}

/// The script in a list of arguments such as `[bash, -ec, SCRIPT]`. Other arguments stay data.
std::vector<std::string> script_argument(const std::vector<std::string>& arguments) {
  auto has_interpreter = false;
  for (std::size_t i = 0; i + 1 < arguments.size(); ++i) {
    const auto& word = arguments[i];
    if (has_interpreter && word.starts_with('-') && !word.starts_with("--") && word.ends_with('c'))
      return {arguments[i + 1]};
    const auto program = word.substr(word.rfind('/') + 1);
    has_interpreter = has_interpreter || program.ends_with("sh") || program.starts_with("python");
  }
  return {};
}

/// The strings of a step that an interpreter runs, by the name of their param.
std::map<std::string, std::vector<std::string>> step_scripts(const model::step& step) {
  if (!step.params)
    return {};
  std::map<std::string, std::vector<std::string>> scripts;
  if (step.type == model::step_type::shell) {
    scripts["script"] = literal_strings(step.params->find("script"));
    const auto command = literal_strings(step.params->find("command"));
    scripts["command"] = command.size() == 1 ? command : script_argument(command);
    return scripts;
  }
  const auto* pod = step.params->find("kubernetes");
  const auto* settings = pod && pod->literal ? pod->literal->as<model::param_map>() : nullptr;
  if (!settings)
    return {};
  auto arguments = literal_strings(settings->find("command"));
  for (auto& argument : literal_strings(settings->find("args")))
    arguments.push_back(std::move(argument));
  const auto* entrypoint = settings->find("entrypoint");
  scripts["kubernetes"] = entrypoint ? literal_strings(entrypoint) : script_argument(arguments);
  return scripts;
}

/// Whether a signal that a step sends could match an entry of a trigger. It is false only if the
/// output lacks a param that the entry tests, or has a fixed value that fails the test.
bool may_trigger(const model::signal_output_definition& output,
                 const model::signal_trigger_entry& entry) {
  const auto may_hold = [&](const auto& condition) {
    const auto* param = output.params ? output.params->find(condition.first) : nullptr;
    if (!param || !param->literal)
      return param != nullptr;
    if (const auto* number = param->literal->template as<std::int64_t>())
      return engine::holds(condition.second, {*number});
    const auto* text = param->literal->template as<std::string>();
    return !text || text->find('$') != std::string::npos
           || engine::holds(condition.second, {*text});
  };
  return !entry.match_params || std::ranges::all_of(*entry.match_params, may_hold);
}

void add_self_trigger_hints(const model::workflow& definition, const model::step& step,
                            std::vector<std::string>& hints) {
  if (!step.signal_outputs)
    return;
  for (const auto& output : *step.signal_outputs) {
    const auto is_triggered = [&](const model::signal_trigger& trigger) {
      const auto* entry = trigger.definitions ? trigger.definitions->find(output.name) : nullptr;
      return entry && may_trigger(output, *entry);
    };
    if (hints.size() < dsl::hint_limit
        && std::ranges::any_of(*definition.signal_triggers, is_triggered))
      hints.push_back("step [" + step.id + "] sends the signal [" + output.name
                      + "], which triggers this workflow itself; if the signal's params differ in "
                        "each run, the runs never end. Use another signal name, or a condition");
  }
}

// NOLINTNEXTLINE(misc-no-recursion): the depth of a definition is limited
void add_step_trigger_hints(const model::workflow& definition,
                            const std::vector<model::step>& steps, const key_taints& outer,
                            std::vector<std::string>& hints) {
  for (const auto& step : steps) {
    auto taints = outer;
    spread_key_taints(step.params, taints);
    for (const auto& [name, script] : step_scripts(step))
      if (const auto* key = pasted_key(script, taints); key && hints.size() < dsl::hint_limit)
        hints.push_back("step [" + step.id + "], param [" + name + "]: $" + *key
                        + " comes from a signal and is pasted into the script, so a value such as "
                          "a file name can run commands; pass it with env: {VALUE: $"
                        + *key + "} and read \"$$VALUE\"");
    add_self_trigger_hints(definition, step, hints);
    if (step.steps)
      add_step_trigger_hints(definition, *step.steps, taints, hints);
  }
}

void add_last_hour_hints(const model::signal_trigger& trigger, std::vector<std::string>& hints) {
  if (!trigger.definitions || !model::date_key_of(trigger))
    return;
  const auto is_last_hour = [](const auto& one) {
    return model::is_last_hour(one.first, one.second);
  };
  for (const auto& [signal, entry] : *trigger.definitions)
    if (entry.match_params && std::ranges::any_of(*entry.match_params, is_last_hour)
        && hints.size() < dsl::hint_limit)
      hints.push_back(
        "start_on waits only for hour 23 of signal [" + signal
        + "], so a late or corrected earlier hour starts no run; to wait for all hours, declare "
          "them as partitions of the signal, and remove the condition");
}

/// Whether the expression has `NAME + NUMBER`.
bool adds_number_to(std::string_view expression, const std::string& name) {
  constexpr std::string_view separators = " \t\n(=<>?:,;{[+-*/&|";
  for (auto at = expression.find(name); at != std::string_view::npos;
       at = expression.find(name, at + 1)) {
    const auto rest = trimmed(expression.substr(at + name.size()));
    if ((at == 0 || separators.find(expression[at - 1]) != std::string_view::npos)
        && rest.starts_with('+') && digits_at(trimmed(rest.substr(1)), 0) > 0)
      return true;
  }
  return false;
}

/// Searches the JSON of a definition for `NAME + NUMBER` in the fields that hold expressions.
/// `is_expression` says that `part` is inside such a field.
// NOLINTNEXTLINE(misc-no-recursion): the depth of a definition is limited
bool has_sum_with(const boost::json::value& part, const std::string& name, bool is_expression) {
  auto found = is_expression && part.is_string() && adds_number_to(part.get_string(), name);
  if (const auto* items = part.if_array())
    for (const auto& item : *items)
      found = found || has_sum_with(item, name, false);
  if (const auto* fields = part.if_object())
    for (const auto& [key, value] : *fields)
      found = found
              || has_sum_with(value, name,
                              is_expression || key == "expression" || key == "if"
                                || key == "condition" || key == "successors");
  return found;
}

} // namespace

void add_date_key_hints(const model::workflow& definition, std::vector<std::string>& hints) {
  if (!definition.signal_triggers)
    return;
  std::set<std::string> keys;
  for (const auto& trigger : *definition.signal_triggers)
    if (const auto* key = model::date_key_of(trigger); key && keys.size() < dsl::hint_limit)
      keys.insert(*key);
  for (const auto& key : keys) {
    const auto* declared = definition.params ? definition.params->find(key) : nullptr;
    if ((!declared || declared->type == model::param_type::text)
        && has_sum_with(model::to_json(definition), key, false))
      hints.push_back(fmt::format(
        "the date [{0}] of start_on is a string, even if its event has an integer, so {0} + 1 "
        "appends a digit; for the next day, write params.addDays({0}, '1')",
        key));
  }
}

void add_trigger_hints(const model::workflow& definition, std::vector<std::string>& hints) {
  if (!definition.signal_triggers)
    return;
  add_step_trigger_hints(definition, definition.steps, unchecked_keys(definition), hints);
}

void add_start_on_hints(const model::workflow_create_request& request,
                        std::vector<std::string>& hints) {
  using enum model::run_rule;
  const auto& triggers = request.workflow.signal_triggers;
  if (triggers)
    for (const auto& trigger : *triggers)
      add_last_hour_hints(trigger, hints);
  const auto has_keys = [](const model::signal_trigger& trigger) {
    return trigger.key_params && !trigger.key_params->empty();
  };
  if (!triggers || std::ranges::none_of(*triggers, has_keys) || !request.properties
      || !request.properties->run_strategy)
    return;
  const auto rule = request.properties->run_strategy->rule;
  if (rule == first_only || rule == last_only || rule == serial_latest_only)
    hints.push_back("under the run strategy " + std::string{to_string(rule)}
                    + ", the runs of different keys of start_on stop one another; use SEQUENTIAL "
                      "or PARALLEL, since the events of one key are merged anyway");
}

} // namespace tutti::http
