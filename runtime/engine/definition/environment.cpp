#include "runtime/engine/definition/environment.hpp"

#include "runtime/model/environments/names.hpp"
#include "runtime/model/hooks/message_hook.hpp"
#include "runtime/model/json.hpp"
#include "runtime/params/environment_values.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>

// Adapts a workflow for an environment when it is pushed. The same file must be safe to run outside
// production, so the copy gets the environment's names and param values, loses its notifications
// and deadlines, and has its triggers off unless the environment enables them. The result is an
// ordinary definition.
namespace tutti::engine {

namespace {

/// Hooks that run a job do not count, because they may clean up after the steps.
bool is_notification_hook(const model::step& step) {
  return step.runs_on
         && (step.runs_on == model::run_result::late || step.type == model::step_type::http
             || model::is_mail_hook(step));
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
void remove_notification_hooks(std::vector<model::step>& steps) {
  std::erase_if(steps, is_notification_hook);
  for (auto& step : steps)
    if (step.steps)
      remove_notification_hooks(*step.steps);
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
void restore_notification_hooks(std::vector<model::step>& steps,
                                const std::vector<model::step>& written) {
  for (const auto& step : written) {
    const auto own = std::ranges::find(steps, step.id, &model::step::id);
    if (own == steps.end() && is_notification_hook(step))
      steps.push_back(step);
    else if (own != steps.end() && own->steps && step.steps)
      restore_notification_hooks(*own->steps, *step.steps);
  }
}

/// Takes the defaults that an environment has replaced from the file.
struct default_restorer {
  const std::optional<model::environment_values>& values;
  bool had_values = false;

  status restore(std::optional<model::param_map>& params,
                 const std::optional<model::param_map>& written) const {
    if (!params)
      return unit{};
    for (auto& [name, param] : *params) {
      if (values ? !values->params.contains(name) : !had_values)
        continue;
      const auto* own = written ? written->find(name) : nullptr;
      if (own == nullptr)
        return bad_request("cannot read the default of the param [" + name
                           + "] from the stored file; deploy the files again");
      param = *own;
    }
    return unit{};
  }

  template <class Trigger>
  status restore_triggers(std::optional<std::vector<Trigger>>& triggers,
                          const std::optional<std::vector<Trigger>>& written) const {
    const Trigger absent{};
    for (std::size_t at = 0; triggers && at < triggers->size(); ++at)
      TUTTI_TRY(restore((*triggers)[at].params,
                        (written && at < written->size() ? (*written)[at] : absent).params));
    return unit{};
  }
};

/// Writes the environment's values into the defaults of the workflow and its triggers. Start forms,
/// keys and restarts read those from the version, without merging anything.
status resolve_version_defaults(model::workflow& definition,
                                const model::environment_values& values) {
  const auto resolve = [&](auto& part) {
    return part.params ? params::replace_defaults(*part.params, values) : unit{};
  };
  if (definition.time_triggers)
    for (auto& trigger : *definition.time_triggers)
      TUTTI_TRY(resolve(trigger));
  if (definition.signal_triggers)
    for (auto& trigger : *definition.signal_triggers)
      TUTTI_TRY(resolve(trigger));
  return resolve(definition);
}

} // namespace

status adapt_to_environment(const model::project& environment,
                            model::workflow_create_request& request,
                            const model::own_template_test& has_template) {
  if (environment.base.empty())
    return unit{};
  auto& definition = request.workflow;
  remove_notification_hooks(definition.steps);
  definition.environment = values_for_versions(environment);
  TUTTI_TRY(resolve_version_defaults(definition, {.params = environment.params}));
  auto& properties = request.properties ? *request.properties : request.properties.emplace();
  properties.due.reset();
  properties.alerting.reset();
  // Always present, because a push keeps the earlier value otherwise.
  for (auto* disabled : {&properties.time_trigger_disabled, &properties.signal_trigger_disabled})
    *disabled = !environment.triggers || disabled->value_or(false);
  return model::place_in_environment(environment.name, definition, has_template);
}

status undo_environment(model::workflow& stored, const model::workflow& written, bool had_values) {
  const auto environment = model::environment_of(stored.id);
  if (environment.empty())
    return unit{};
  model::take_from_environment(environment, stored);
  restore_notification_hooks(stored.steps, written.steps);
  const default_restorer defaults{stored.environment, had_values};
  TUTTI_TRY(defaults.restore(stored.params, written.params));
  TUTTI_TRY(defaults.restore_triggers(stored.time_triggers, written.time_triggers));
  TUTTI_TRY(defaults.restore_triggers(stored.signal_triggers, written.signal_triggers));
  stored.environment.reset();
  return unit{};
}

std::optional<model::environment_values> values_for_versions(const model::project& environment) {
  if (environment.params.empty())
    return std::nullopt;
  model::environment_values values{.params = environment.params, .is_strict = true};
  values.params.sort_by_key();
  return values;
}

std::string environment_values_json(const model::environment_values& values,
                                    const model::param_map& workflow_params) {
  constexpr std::size_t value_bytes_max = 16 << 10;
  boost::json::object out;
  for (const auto& [name, of_run] : params::values_in_run(values, &workflow_params)) {
    const auto* param = workflow_params.find(name);
    std::array forms{values.params.find(name), &of_run};
    // The workflow's default has the references resolved.
    if (param && param->source == model::param_source::definition && param->origin == 0
        && forms[0]->find('$') != std::string::npos)
      std::swap(forms[0], forms[1]);
    auto& accepted = out[name].emplace_array();
    for (const auto* json : forms)
      if (auto value = model::parse_text(*json); value && json->size() <= value_bytes_max)
        accepted.push_back(std::move(*value));
  }
  return model::to_text(out);
}

} // namespace tutti::engine
