#include "runtime/engine/rules/start/moved_run.hpp"

#include "runtime/base/invariant.hpp"
#include "runtime/engine/rules/job/isolation.hpp"
#include "runtime/engine/rules/params/call_arguments.hpp"
#include "runtime/engine/rules/params/param_lists.hpp"
#include "runtime/engine/rules/params/spec_rules.hpp"
#include "runtime/engine/rules/params/supplied_params.hpp"
#include "runtime/engine/rules/start/build.hpp"
#include "runtime/engine/rules/start/key_params.hpp"
#include "runtime/engine/rules/start/key_rule.hpp"
#include "runtime/model/calendars/workflow_calendar.hpp"

#include <fmt/format.h>

#include <algorithm>

// Moves a queued run to a newer version, so that a fix also applies to the runs that are already
// waiting. The run keeps its number, its date and the params of its start, and everything else is
// evaluated again, as of its creation time. It fails if the new version would ignore one of
// those params, or needs an order of dates that the run has no place in.
namespace tutti::engine {

namespace {

status check_kept_values(const run_spec& spec, const model::workflow& from,
                         const model::workflow& to) {
  const auto declares = [](const model::workflow& definition, const std::string& name) {
    return definition.params && definition.params->contains(name);
  };
  for (const auto& entry : spec.run_params)
    if (declares(from, entry.first) && !declares(to, entry.first) && !reads_param(to, entry.first))
      return bad_request(fmt::format("the run was started with the param [{}], which version {} "
                                     "does not declare; start a new run",
                                     entry.first, spec.version_id));
  if (has_past_step(to) && !has_past_step(from))
    return bad_request("the run was queued without depends_on_past, so it would not wait for "
                       "earlier dates; start a new run");
  return unit{};
}

void warn_about_other_triggers(run_spec& spec, const model::workflow& from,
                               const model::workflow& to) {
  const auto is_triggered = spec.initiator.type != model::initiator_type::manual
                            || spec.backfill_id != 0;
  const std::vector<model::time_trigger> none;
  const auto has_same_times = std::ranges::equal(from.time_triggers.value_or(none),
                                                 to.time_triggers.value_or(none),
                                                 model::is_same_trigger);
  if (is_triggered && (!has_same_times || from.signal_triggers != to.signal_triggers))
    spec.warnings.push_back(fmt::format("Version {} has other triggers. The run keeps the date and "
                                        "the values that it was started with.",
                                        spec.version_id));
}

} // namespace

status rebuild_moved_run(run_spec& spec, const move_run& request, const model::workflow& from,
                         const model::workflow& to, const surroundings& ctx) {
  invariant(spec.run_id == 1 && !spec.is_child, "only the first run of a root instance is moved");
  if (from.time_triggers != to.time_triggers)
    store_planned_schedule(spec, from, to);
  warn_about_other_triggers(spec, from, to);
  auto& properties = spec.properties;
  // The new definition must not run with the permissions of a former owner.
  const auto owner = std::exchange(properties.owner,
                                   request.properties.owner.value_or(model::user{}).name);
  properties.deployment = request.deployment;
  properties.run_as = run_as_of(to);
  properties.alerting = request.properties.alerting;
  properties.step_concurrency = request.properties.step_concurrency;
  properties.param_access = param_access_of(request.properties);
  // With a new owner the run is rejected below. It is still evaluated, without the values of its
  // start, so that it can be recorded as failed.
  if (owner != properties.owner)
    spec.run_params = {};
  restrict_unlisted_run_params(spec);
  restrict_announced_params(spec, to);
  spec.params = {};
  spec.timeout_ms = 0;
  spec.explicit_timeout = false;
  start_run start;
  start.request.persist_failed_run = true;
  auto at_creation = ctx;
  at_creation.now = spec.create_time;
  TUTTI_TRY(evaluate_run(spec, {.definition = &to, .request = &start}, at_creation));
  if (owner != properties.owner)
    return bad_request(
      fmt::format("the run was started under the former owner [{}]; start a new one", owner));
  if (!spec.warnings.empty() && to.fail_on_warning.value_or(false))
    return bad_request("fail_on_warning is set, and the run has a warning: "
                       + spec.warnings.front());
  return check_kept_values(spec, from, to);
}

} // namespace tutti::engine
