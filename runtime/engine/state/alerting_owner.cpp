#include "runtime/engine/state/alerting_owner.hpp"

#include "runtime/model/hooks/conditions.hpp"

namespace tutti::engine {

const std::string& alerting_owner_of(const run_context& run) {
  const auto alerts = run.workflow->has_hooks
                      && std::ranges::any_of(run.workflow->workflow.steps, model::is_project_alert);
  return alerts ? run.properties().owner : run.properties().alerting_owner;
}

} // namespace tutti::engine
