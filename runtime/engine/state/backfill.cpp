#include "runtime/engine/state/backfill.hpp"

#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/row_key.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/state/keys.hpp"
#include "runtime/model/ids.hpp"

#include <algorithm>
#include <utility>

// Reads the rows of backfills, and holds the rules that the workflow entity and the plans must
// apply alike: the request that starts one time, the triggers that a time belongs to after a new
// version, and whether a failed time is restarted or needs a new instance.
namespace tutti::engine {

namespace {

rows::key_builder backfill_row(std::string_view workflow_id, char kind, std::int64_t id) {
  rows::key_builder out{'q'};
  out.text(workflow_id).key += kind;
  out.number(id);
  return out;
}

/// Whether an instance outside this backfill has succeeded for the key of the time, or is at work
/// on it. Never for a backfill with a name or params, which repeats work on purpose.
result<bool> is_taken_by_other_run(const backfill_time& time, const std::string& workflow_id,
                                   const row_reader& reader) {
  const auto own = read_row<run_summary>(reader,
                                         rows::summary(workflow_id, time.instance_id, time.run_id));
  if (!own || !*own)
    return own ? result<bool>{false} : own.error();
  const auto record = TUTTI_TRY(read_key_record(reader, workflow_id, (*own)->key));
  const auto* run = record ? record->current_run() : nullptr;
  if (!run || run->state == time_state::failed || run->state == time_state::stopped)
    return false;
  const auto other
    = read_row<run_summary>(reader, rows::summary(workflow_id, run->instance_id, run->run_id));
  const auto backfill = read_row<backfill_record>(reader,
                                                  rows::backfill(workflow_id, (*own)->backfill_id));
  if (!other || !backfill)
    return other ? backfill.error() : other.error();
  return *backfill && (*backfill)->spec.variant.empty()
         && (!*other || (*other)->backfill_id != (*own)->backfill_id);
}

} // namespace

std::string rows::backfill(std::string_view workflow_id, std::int64_t id) {
  return backfill_row(workflow_id, 'b', id).key;
}

std::string rows::backfill_request(std::string_view workflow_id, std::int64_t id) {
  return backfill_row(workflow_id, 'r', id).key;
}

std::string rows::backfill_result(std::string_view workflow_id, std::int64_t id, std::int64_t key) {
  return backfill_row(workflow_id, 't', id).number(key).key;
}

result<std::vector<backfill_record>> read_backfills(const row_reader& reader,
                                                    const std::string& workflow_id) {
  std::vector<backfill_record> out;
  const auto scanned = scan_rows<backfill_record>(reader, rows::backfill(workflow_id, 0),
                                                  rows::backfill(workflow_id, backfill_key_max),
                                                  [&](std::string_view, backfill_record&& x) {
                                                    out.push_back(std::move(x));
                                                    return true;
                                                  });
  TUTTI_TRY(scanned);
  return out;
}

status scan_backfill_times(const row_reader& reader, const std::string& workflow_id,
                           const backfill_record& backfill, std::int64_t first_key,
                           std::int64_t last_key,
                           const std::function<bool(backfill_time&&)>& visit) {
  const auto first = std::max(first_key, backfill.first_key);
  const auto last = std::min(last_key, backfill.last_key);
  if (first > last)
    return unit{};
  return scan_rows<backfill_time>(reader, rows::backfill_result(workflow_id, backfill.id, first),
                                  rows::backfill_result(workflow_id, backfill.id, last + 1),
                                  [&](std::string_view, backfill_time&& x) {
                                    return visit(std::move(x));
                                  });
}

time_state time_state_of(const run_summary& run) {
  if (!is_terminal(run.status))
    return run.queued ? time_state::queued : time_state::running;
  if (run.status == model::run_status::succeeded)
    return time_state::succeeded;
  return run.status == model::run_status::stopped ? time_state::stopped : time_state::failed;
}

start_run backfill_run_request(start_run common, const backfill_time& time) {
  // The first request ID is the schedule's, so that the two never both start the time. A later
  // instance for the same time derives its ID from the previous instance.
  common.uuid = time.instance_id == 0
                  ? time.request_id
                  : model::name_uuid(time.request_id + ":" + std::to_string(time.instance_id));
  common.time_trigger = time.time_trigger;
  auto& params = common.request.run_params;
  if (!params)
    params.emplace();
  if (time.event_params)
    for (const auto& [name, param] : *time.event_params)
      params->set(name, param);
  params->set("RUN_TS", model::make_param(model::value{time.scheduled_time()}));
  if (!time.timezone.empty() && !params->contains("WORKFLOW_CRON_TIMEZONE"))
    params->set("WORKFLOW_CRON_TIMEZONE", model::make_param(model::value{time.timezone}));
  return common;
}

model::workflow with_planned_triggers(model::workflow current, const model::workflow& planned) {
  const auto edited = std::exchange(current.time_triggers, planned.time_triggers);
  if (!edited || !planned.time_triggers || edited->size() != planned.time_triggers->size())
    return current;
  const auto has_params = [](const auto& triggers, const model::time_trigger& other) {
    return std::ranges::count(triggers, other.params, &model::time_trigger::params) > 0;
  };
  // If the params of one trigger have moved, positions no longer identify the others.
  for (std::size_t i = 0; i < edited->size(); ++i)
    if ((*edited)[i].params != (*planned.time_triggers)[i].params
        && has_params(*planned.time_triggers, (*edited)[i]))
      return current;
  for (std::size_t i = 0; i < edited->size(); ++i)
    (*current.time_triggers)[i].params = (*edited)[i].params;
  return current;
}

result<bool> can_restart(const backfill_time& time, const workflow_state& workflow,
                         const row_reader& reader) {
  if (time.instance_id == 0 || (time.state == time_state::stopped && !time.launched))
    return false;
  const auto removed = TUTTI_TRY(expiry_of(workflow, time.instance_id, reader));
  if (removed.has_value())
    return false;
  // Under `strict_sequential`, this failure may block the other run, which then waits for the
  // restart.
  const auto is_taken = blocking_epoch(workflow) != 0 && workflow.blocking_failures > 0
                          ? result<bool>{false}
                          : is_taken_by_other_run(time, workflow.workflow_id, reader);
  return is_taken ? result<bool>{!*is_taken} : is_taken;
}

std::optional<error> backfill_strategy_conflict(const workflow_state& workflow) {
  using enum model::run_rule;
  const auto rule = workflow.snapshot.properties.run_strategy.value_or(model::run_strategy{}).rule;
  if (rule != first_only && rule != last_only && rule != serial_latest_only)
    return std::nullopt;
  return error{ec::conflict, "cannot backfill workflow [" + workflow.workflow_id
                               + "]: under its run strategy " + std::string{to_string(rule)}
                               + " runs stop each other; change it to SEQUENTIAL or PARALLEL"};
}

error backfill_still_stopping(std::int64_t id) {
  return {ec::conflict, "backfill [" + std::to_string(id)
                          + "] is still stopping; resume it when its runs have finished"};
}

error no_such_backfill(const std::string& workflow_id, std::int64_t id) {
  return {ec::not_found,
          "workflow [" + workflow_id + "] has no backfill [" + std::to_string(id) + "]"};
}

} // namespace tutti::engine
