#include "runtime/views/backfills/backfill.hpp"

#include "runtime/base/not_found.hpp"
#include "runtime/base/text.hpp"
#include "runtime/engine/bookkeeping/keys/expected_times.hpp"
#include "runtime/engine/rules/start/key_params.hpp"
#include "runtime/model/signals/input_mapping.hpp"
#include "runtime/model/signals/signal_keys.hpp"
#include "runtime/views/backfills/backfill_keys.hpp"
#include "runtime/views/backfills/withdrawn_outputs.hpp"
#include "runtime/views/rows.hpp"

#include <algorithm>
#include <utility>

// Plans a backfill: it lists the times of a range, one page at a time, each with its state, and
// builds the request that starts the missing ones. The times come from the schedule, or are one per
// day. A time that any run has already served is not missing, so repeating a backfill only fills
// the gaps. Another name or other params make a *variant*, which runs all times again.
namespace tutti::engine::views {

namespace {

constexpr std::size_t backfill_name_max = 1000;

/// Translates the request into the keys to list. Also sets its effective `timezone` and `daily`.
result<key_selection> select_backfill_keys(backfill_request& request,
                                           const model::workflow& definition) {
  const auto regular = regular_keys(definition);
  if (request.timezone.empty())
    request.timezone = regular.timezone;
  request.daily = request.daily || regular.daily;
  auto selection = select_keys({.daily = request.daily,
                                .name = request.name,
                                .from = request.from,
                                .to = request.to,
                                .timezone = request.timezone},
                               request.run_params, request.by_run_time);
  if (selection && request.daily && !request.by_run_time && definition.time_triggers
      && std::ranges::any_of(*definition.time_triggers, [](const model::time_trigger& trigger) {
           return trigger.backfill_by_interval_start.value_or(false);
         }))
    return bad_request("cannot backfill workflow [" + request.workflow_id
                       + "] by days: its dates are the starts of its data intervals "
                         "(backfill_by_interval_start); remove the option daily");
  return selection;
}

/// The period, such as a month, if the workflow's only key is a window of that length. All its
/// dates then have one key, and need one run. A plain `within` keeps a run for each date, because
/// released versions do.
std::optional<model::period_unit> backfill_period_of(const model::workflow& definition) {
  const auto keys = long_window_keys(definition);
  const auto is_window_alone = [](const model::signal_trigger& trigger) {
    return model::sliding_key_of(trigger) && !model::date_key_of(trigger);
  };
  if (keys.size() != 1 || definition.time_triggers
      || !std::ranges::all_of(*definition.signal_triggers, is_window_alone))
    return std::nullopt;
  return keys.begin()->second;
}

/// Fills `plan.slots` with one page. A page ends only between two RUN_TS, since that is its cursor.
status add_backfill_page(backfill_plan& plan, recorded_keys& recorded, const key_source& source) {
  const key_cursor after{.run_ts = plan.asked.after, .trigger = backfill_key_max};
  auto keys = TUTTI_TRY(expected_keys::open(source, plan.selection, after));
  const auto period = backfill_period_of(source.definition);
  // The RUN_TS of a day has that date in UTC.
  auto previous_day = plan.asked.after / 86'400'000;
  for (auto& slots = plan.slots;;) {
    auto key = TUTTI_TRY(keys.next());
    // Keep only the first date of each period.
    if (key && period
        && model::window_of_day(*period, key->day).first <= std::exchange(previous_day, key->day))
      continue;
    const auto can_run = TUTTI_TRY(key ? recorded.apply(keys, *key) : result<bool>{true});
    if (!can_run)
      continue;
    plan.has_more = key && !slots.empty() && slots.size() >= plan.asked.page_size
                    && key->cursor.run_ts != slots.back().cursor.run_ts;
    if (!key || plan.has_more)
      return unit{};
    // The inputs are dropped, because the plan does not need them and they can have 64 KB per key.
    if (key->record)
      key->record->inputs = {};
    slots.push_back(std::move(*key));
  }
}

} // namespace

result<workflow_state> backfilled_workflow(const shard_reader& from, const std::string& id) {
  auto state = TUTTI_TRY(read_workflow(from, id));
  if (!state)
    return workflow_not_found(id,
                              "Workflow [" + id + "] has not been created yet or has been deleted");
  return std::move(*state);
}

result<backfill_plan> plan_backfill(const shard_reader& from, backfill_request asked, time_ms now) {
  if (asked.run_params.contains("RUN_TS"))
    return error{ec::bad_request, "a backfill sets RUN_TS itself; remove that param"};
  if (asked.name.size() > backfill_name_max)
    return error{ec::bad_request, "name has " + std::to_string(asked.name.size())
                                    + " bytes; the limit is " + std::to_string(backfill_name_max)};
  auto state = TUTTI_TRY(backfilled_workflow(from, asked.workflow_id));
  backfill_plan plan{.asked = std::move(asked), .workflow = std::move(state)};
  const auto& workflow = plan.workflow;
  plan.version = workflow.active_version != 0 ? workflow.active_version : workflow.latest_version;
  if (plan.asked.version != 0)
    plan.version = plan.asked.version;
  const auto version = TUTTI_TRY(read_version(from, workflow.workflow_id, plan.version));
  if (!version)
    return workflow_not_found(workflow.workflow_id,
                              "Workflow [" + workflow.workflow_id + "] has been deleted");
  const key_source source{.rows = from.of(workflow_entity(workflow.workflow_id)),
                          .workflow = workflow,
                          .definition = version->workflow,
                          .now = now};
  plan.selection = TUTTI_TRY(select_backfill_keys(plan.asked, source.definition));
  plan.variant = plan.selection.variant();
  recorded_keys recorded{from, source.definition, plan};
  TUTTI_TRY(add_backfill_page(plan, recorded, source));
  TUTTI_TRY(add_plan_warnings(from, plan, source.definition));
  recorded.finish();
  warn_about_withdrawals(from, plan);
  return plan;
}

void add_interval_starts(std::vector<backfill_slot>& slots, const model::workflow& definition,
                         const std::string& timezone) {
  const auto zone = cron::find_zone(timezone);
  if (!zone || !definition.time_triggers)
    return;
  const auto& triggers = *definition.time_triggers;
  for (auto& slot : slots) {
    const auto position = static_cast<std::size_t>(slot.time.time_trigger);
    if (position == 0 || position > triggers.size()
        || !triggers[position - 1].backfill_by_interval_start.value_or(false))
      continue;
    slot.interval_start = interval_start_label(cron::trigger_of(triggers[position - 1]),
                                               slot.time.scheduled_time(), *zone);
  }
}

start_backfill backfill_start(const backfill_plan& plan, const std::string& caller,
                              std::string request_id) {
  const auto& asked = plan.asked;
  start_backfill out;
  out.spec = {.variant = plan.variant,
              .daily = asked.daily,
              .name = asked.name,
              .from = std::string{trimmed(asked.from)},
              .to = std::string{trimmed(asked.to)},
              .timezone = asked.timezone};
  out.start.version = std::to_string(plan.version);
  out.start.uuid = std::move(request_id);
  out.start.request.initiator.user = model::user{caller, {}, false};
  out.start.request.run_params = asked.run_params;
  for (const auto& slot : plan.slots)
    if (slot.missing())
      out.times.push_back(slot.time);
  return out;
}

} // namespace tutti::engine::views
