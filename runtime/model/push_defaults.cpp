#include "runtime/model/push_defaults.hpp"

#include "runtime/model/flow_control.hpp"
#include "runtime/model/hooks/message_hook.hpp"
#include "runtime/model/job_template.hpp"
#include "runtime/model/signals/table_names.hpp"
#include "runtime/model/step_types/copy/copy.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/model/step_types/http/escaping_mark.hpp"
#include "runtime/model/step_types/shell/fail_fast.hpp"
#include "runtime/model/step_types/strict_code.hpp"
#include "runtime/model/strict_params.hpp"

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace tutti::model {

namespace {

/// The entries of the map param `name`. Nothing if it is absent or computed.
std::optional<param_map> literal_settings(const param_map& params, const char* name) {
  const auto* map = params.find(name);
  if (map == nullptr || !map->literal)
    return std::nullopt;
  if (const auto* entries = map->literal->as<param_map>())
    return *entries;
  const auto* strings = map->literal->as<string_map>();
  if (strings == nullptr)
    return std::nullopt;
  param_map settings;
  for (const auto& [key, text] : *strings)
    settings.set(key, make_param(value{text}));
  return settings;
}

/// Sets an entry of a literal map of settings to true, unless the map has that entry.
void default_to_true(param_map& params, const char* name, const std::string& setting) {
  auto settings = literal_settings(params, name);
  if (!settings || settings->empty() || settings->contains(setting))
    return;
  settings->set(setting, make_param(value{true}));
  auto completed = make_param(value{*std::move(settings)});
  auto& map = *params.find(name);
  map.type = completed.type;
  map.literal = std::move(completed.literal);
}

bool template_loads_table(step_type type, const param_map& params) {
  step sample;
  sample.type = type;
  sample.params = params;
  return step_types::copy::loads_table(sample);
}

/// Whether the step calls a user's function from a bundle. A step that the Python SDK has compiled
/// has a `runner`, and selects its directory itself, as the SDK's own functions do.
bool calls_bundled_function(const step& definition) {
  if (to_string(definition.type) != "Python" || !definition.params
      || !definition.params->contains("bundle"))
    return false;
  const auto settings = literal_settings(*definition.params, "python");
  if (!settings || settings->contains("runner"))
    return false;
  const auto* function = settings->find("function");
  const auto* name = function && function->literal ? function->literal->as<std::string>() : nullptr;
  return name == nullptr || !name->starts_with("tutti._");
}

template <class Signal>
void use_canonical_names(std::optional<std::vector<Signal>>& signals) {
  if (signals)
    for (auto& signal : *signals)
      signal.name = canonical_signal_name(signal.name);
}

/// Two spellings of one table stay as they are, so that neither input is dropped.
void use_canonical_names(ordered_map<signal_trigger_entry>& inputs) {
  ordered_map<signal_trigger_entry> renamed;
  for (const auto& [name, input] : inputs)
    renamed.set(canonical_signal_name(name), input);
  if (renamed.size() == inputs.size())
    inputs = std::move(renamed);
}

/// Makes a `start_on` of one table without keys a *whole* input, which merges its events. A run
/// reads the current rows of the table, so one run serves all writes before it.
void merge_writes_of_keyless_table(const workflow& definition, signal_trigger& trigger) {
  if (!trigger.key_params || !trigger.key_params->empty() || trigger.definitions->size() != 1)
    return;
  auto& [name, input] = *trigger.definitions->begin();
  if (!is_table_signal(name) || input.whole)
    return;
  input.whole = true;
  // The workflow has chosen to hold these events instead.
  if (hold_triggers_violation(definition))
    input.whole.reset();
}

/// A member that speaks only protocol 7 leads a shard during a rolling upgrade, and after a
/// rollback. Without these two fields, it tolerates a lost output, and fails on a failed past.
void mark_for_protocol_7(step& definition) {
  const auto has = [&](const char* name) {
    return definition.params && definition.params->contains(name);
  };
  if (step_types::runs_job(definition.type)
      && (definition.sub_type || has("output_files") || has("kubernetes")
          || (has("copy")
              && !step_types::copy::run_file_target(definition, *definition.params).empty())))
    definition.strict_outputs = true;
  if (definition.depends_on_past == true)
    definition.waits_for_past = true;
}

void mark_shell_code(param_map& params) {
  for (const auto* name : {"script", "command"})
    if (auto* code = params.find(name))
      step_types::mark_fail_fast(*code);
}

/// The `entrypoint` of a pod in Maestro's formats keeps Maestro's shell.
void mark_shell_code(step& definition, bool is_strict) {
  if (!definition.params)
    return;
  if (definition.type == step_type::shell && !is_mail_hook(definition))
    mark_shell_code(*definition.params);
  if (definition.type == step_type::kubernetes
      && (is_strict || step_types::find_strict_code(definition) != nullptr))
    if (const auto pod = literal_settings(*definition.params, "kubernetes");
        pod && pod->contains("entrypoint"))
      step_types::mark_fail_fast(*definition.params->find("kubernetes"));
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
void add_step_push_defaults(std::vector<step>& steps, bool is_strict) {
  for (auto& one : steps) {
    if (one.steps)
      add_step_push_defaults(*one.steps, is_strict);
    if (is_strict)
      mark_for_protocol_7(one);
    if (is_strict)
      mark_strict_params(one);
    // Maestro allows a `sub_type` without a template.
    if (is_strict && one.sub_type && step_types::runs_job(one.type))
      one.strict_template = true;
    mark_shell_code(one, is_strict);
    if (calls_bundled_function(one))
      default_to_true(*one.params, "python", "copy_bundle");
    use_canonical_names(one.signal_dependencies);
    use_canonical_names(one.signal_outputs);
    if (!one.sub_type && step_types::copy::loads_table(one))
      default_to_true(*one.params, "copy", "evolve");
  }
}

} // namespace

void add_push_defaults(workflow& definition, bool is_strict) {
  add_step_push_defaults(definition.steps, is_strict);
  step_types::http::mark_escaping(definition.steps, definition.params, is_strict);
  if (is_strict && definition.params)
    mark_strict_validators(*definition.params);
  if (definition.signal_triggers)
    for (auto& trigger : *definition.signal_triggers)
      if (trigger.definitions) {
        use_canonical_names(*trigger.definitions);
        merge_writes_of_keyless_table(definition, trigger);
      }
}

void add_push_defaults(job_template_definition& definition) {
  if (definition.steps)
    step_types::http::mark_escaping(*definition.steps, definition.params, true);
  // Maestro has no templates with jobs.
  if (definition.steps)
    add_step_push_defaults(*definition.steps, true);
  else if (definition.step_type == step_type::shell && definition.params)
    mark_shell_code(*definition.params);
  else if (definition.step_type && definition.params
           && template_loads_table(*definition.step_type, *definition.params))
    default_to_true(*definition.params, "copy", "evolve");
}

void add_push_defaults(step& user, const param_map& template_params) {
  if (!user.params)
    return;
  if (template_params.contains("copy"))
    if (const auto inherited = literal_settings(template_params, "copy");
        !inherited || inherited->contains("evolve"))
      return;
  if (step_types::copy::loads_table(user) || template_loads_table(user.type, template_params))
    default_to_true(*user.params, "copy", "evolve");
}

} // namespace tutti::model
