#include "actors/api/workflows/ineffective_settings.hpp"

#include "actors/api/workflows/risky_settings.hpp"
#include "actors/api/workflows/trigger_hints.hpp"
#include "runtime/access/step_rights.hpp"
#include "runtime/engine/rules/job/isolation.hpp"
#include "runtime/engine/rules/params/unpassed_params.hpp"

#include <algorithm>
#include <iterator>

namespace tutti::http {

std::vector<std::string> strict_setting_errors(const model::workflow_create_request& request) {
  const auto& definition = request.workflow;
  auto errors = engine::misplaced_isolation(definition);
  for (const auto* step : access::all_steps(definition.steps))
    add_abandoned_iterations_hint(*step, errors);
  if (definition.time_triggers)
    add_schedule_hints(*definition.time_triggers, errors);
  add_key_strategy_hint(request, errors);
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
