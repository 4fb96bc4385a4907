#include "actors/api/workflows/ineffective_settings.hpp"

#include "actors/api/workflows/risky_settings.hpp"
#include "actors/api/workflows/trigger_hints.hpp"
#include "runtime/access/step_rights.hpp"
#include "runtime/cron/schedule.hpp"
#include "runtime/dsl/dsl.hpp"
#include "runtime/engine/rules/job/isolation.hpp"
#include "runtime/engine/rules/params/unpassed_params.hpp"

#include <algorithm>
#include <iterator>

namespace tutti::http {

namespace {

/// A schedule whose dates are all in the past is valid, because backfills use it.
void add_impossible_schedules(const std::vector<model::time_trigger>& triggers,
                              std::vector<std::string>& errors) {
  // A search covers 100 years, but an expression can name the years 1970 to 2099.
  constexpr std::int64_t year_2026_ms = 1'767'225'600'000;
  for (std::size_t at = 0; at < triggers.size() && at < dsl::hint_limit; ++at) {
    const auto& expression = triggers[at].cron;
    auto trigger = cron::trigger_of(triggers[at]);
    trigger.business_days = nullptr;
    if (const auto times = cron::make_schedule(trigger, {}, 0);
        expression && times && !times->unbounded().next(0)
        && !times->unbounded().next(year_2026_ms))
      errors.push_back("workflow.timeTriggers[" + std::to_string(at)
                       + "] never fires: no date matches [" + *expression + "]");
  }
}

} // namespace

std::vector<std::string> strict_setting_errors(const model::workflow_create_request& request) {
  const auto& definition = request.workflow;
  auto errors = engine::misplaced_isolation(definition);
  for (const auto* step : access::all_steps(definition.steps))
    add_abandoned_iterations_hint(*step, errors);
  if (definition.time_triggers)
    add_impossible_schedules(*definition.time_triggers, errors);
  add_date_key_hints(definition, errors);
  return errors;
}

status check_settings_apply(const api_deps& deps, const model::workflow& definition) {
  constexpr std::size_t errors_max = 20;
  auto errors = engine::unpassed_param_errors(definition);
  if (const auto* options = deps.engine_options.get())
    std::ranges::move(engine::inapplicable_accounts(definition, *options),
                      std::back_inserter(errors));
  if (errors.empty())
    return unit{};
  errors.resize(std::min(errors.size(), errors_max));
  return error{ec::bad_request, errors.front(), errors};
}

} // namespace tutti::http
