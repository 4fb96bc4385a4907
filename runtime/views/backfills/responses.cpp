#include "runtime/views/backfills/responses.hpp"

#include <array>

// The two API forms of a backfill. A *range* shows the state of every time between two dates,
// whichever run or backfill has served it. A *stored* backfill shows only the times that it has
// started, from its counters. Both say why queued times do not start, if that needs a person.
//
// A large backfill is sent its times in pages, which its *feed* tracks. `unlisted` estimates the
// times that have not been sent yet. They count as queued while the feed is open, and else as
// stopped.
namespace tutti::engine::views {

namespace {

std::string_view backfill_run_state(const backfill_run_response& run) {
  // The names are in the order of `key_status`.
  constexpr std::array<std::string_view, 7> names{"future", "missing", "queued", "running",
                                                  "done",   "failed",  "stopped"};
  return run.is_of_range && run.slot->failed()
           ? "failed"
           : names.at(static_cast<std::size_t>(run.slot->status));
}

std::int64_t backfill_run_instance(const backfill_run_response& run) {
  return run.slot->time.state == time_state::pending ? 0 : run.slot->time.instance_id;
}

/// Says why waiting times do not start, if only a person can change that.
void add_backfill_obstacle(backfill_progress_response& out, std::int64_t waiting,
                           std::int64_t running) {
  const auto& workflow = *out.workflow;
  out.blocked = waiting > 0 && running == 0 && blocking_epoch(workflow) != 0
                && workflow.blocking_failures > 0;
  if (out.blocked)
    out.message
      = "a failed run blocks the queue (run strategy STRICT_SEQUENTIAL); restart or unblock it";
  else if (waiting > 0 && workflow.paused)
    out.message = "the workflow is paused; resume it to start the queued runs";
}

/// Whether a run was stopped, or the feed was closed before the end of the range.
bool was_backfill_stopped(const backfill_record& x) {
  return x.stopped > 0 || (x.feed && !x.feed->is_open && x.feed->cursor < x.feed->until);
}

std::string_view backfill_status(const backfill_record& x) {
  if (x.unfinished() > 0)
    return x.stopping ? "STOPPING" : "IN_PROGRESS";
  if (was_backfill_stopped(x))
    return "STOPPED";
  return x.failed > 0 ? "FAILED" : "SUCCEEDED";
}

} // namespace

std::vector<backfill_run_response> backfill_runs(const std::vector<backfill_slot>& slots,
                                                 bool is_of_range) {
  std::vector<backfill_run_response> runs;
  runs.reserve(slots.size());
  for (const auto& slot : slots)
    runs.push_back({.slot = &slot, .is_of_range = is_of_range});
  return runs;
}

void backfill_run_response::describe(response_fields<backfill_run_response>& out) {
  using self = backfill_run_response;
  out.schema("BackfillRun");
  out.field("time", [](const self& x) { return x.slot->time.label; });
  out.field("run_ts", [](const self& x) { return x.slot->time.scheduled_time(); });
  out.field("state", &backfill_run_state);
  const auto interval_start = [](const self& x) { return x.slot->interval_start; };
  out
    .field("interval_start", interval_start,
           "The local start of the data interval, if the trigger has `backfill_by_interval_start`.")
    .omit_empty();
  out.field("workflow_instance_id", &backfill_run_instance).omit_empty();
  const auto removed = [](const self& x) {
    return backfill_run_instance(x) != 0 && x.slot->removed;
  };
  out.field("removed", removed, "Retention has removed the instance.").omit_empty();
  out.field("backfill_id", [](const self& x) { return x.is_of_range ? x.slot->backfill_id : 0; })
    .omit_empty();
}

void backfill_progress_response::describe(response_fields<backfill_progress_response>& out) {
  using self = backfill_progress_response;
  out.field("workflow_id", [](const self& x) { return x.workflow->workflow_id; });
  out.field("timezone", [](const self& x) { return x.timezone.empty() ? "UTC" : x.timezone; });
  out.field("by", [](const self& x) { return x.daily ? "day" : "schedule"; })
    .one_of({"day", "schedule"});
  out.field("total", [](const self& x) {
    std::int64_t total = 0;
    for (const auto& count : x.counts)
      total += count.second;
    return total;
  });
  out.field("started", &self::started,
            "The times that this request gives a run, apart from `unchecked` ones.");
  out.field("blocked", &self::blocked,
            "A failed run blocks the queue, so the queued times cannot start.");
  out.field("message", &self::message, "Why queued times do not start, or why times were stopped.")
    .omit_empty();
  out.field("counts", &self::counts,
            "Times by state. After its first 50,000, the past times of a range are `unchecked`.");
  out.field("has_more", &self::has_more, "`runs` has only the first times, at most 10,000.")
    .omit_empty();
}

backfill_range_response::backfill_range_response(const backfill_range& shown, std::int64_t started)
  : range(shown),
    progress{.workflow = &shown.plan.workflow,
             .timezone = shown.plan.asked.timezone,
             .daily = shown.plan.asked.daily,
             .started = started,
             .has_more = shown.plan.has_more} {
  using enum key_status;
  progress.counts = {{"done", range.count(done)},       {"running", range.count(running)},
                     {"queued", range.count(queued)},   {"failed", range.failed_count()},
                     {"missing", range.count(missing)}, {"future", range.count(future)}};
  if (range.unchecked_count > 0)
    progress.counts.emplace_back("unchecked", range.unchecked_count);
  add_backfill_obstacle(progress, range.count(queued), range.count(running));
}

void backfill_range_response::describe(response_fields<backfill_range_response>& out) {
  using self = backfill_range_response;
  out.schema("Backfill");
  out.include(&self::progress);
  const auto newest = [](const self& x) {
    return x.range.owners.empty() ? 0 : *x.range.owners.rbegin();
  };
  out.field("backfill_id", newest, "The newest backfill that has a time of the range.")
    .omit_empty();
  out.field("warnings", [](const self& x) { return x.range.plan.warnings; }).omit_empty();
  out.field("runs", [](const self& x) { return backfill_runs(x.range.plan.slots, true); });
}

stored_backfill_response::stored_backfill_response(const workflow_state& workflow,
                                                   const backfill_record& record)
  : backfill_record(record),
    progress{.workflow = &workflow, .timezone = spec.timezone, .daily = spec.daily} {
  const auto unlisted = feed ? feed->unlisted : 0;
  const auto waiting = pending + queued + (is_open() ? unlisted : 0);
  progress.counts = {{"done", succeeded},
                     {"running", running},
                     {"queued", waiting},
                     {"failed", failed},
                     {"stopped", stopped + (is_open() ? 0 : unlisted)}};
  progress.has_more = unlisted > 0 || total() > std::int64_t{backfill_times_max};
  if (was_backfill_stopped(record) && !stop_reason.empty())
    progress.message = stop_reason;
  else if (was_backfill_stopped(record) && unfinished() == 0 && !stopped_by.empty())
    progress.message = "stopped by " + stopped_by;
  add_backfill_obstacle(progress, stopping ? 0 : waiting, running);
}

void stored_backfill_response::describe(response_fields<stored_backfill_response>& out) {
  using self = stored_backfill_response;
  out.schema("StoredBackfill", "A backfill and the times that it started. Lists omit `run_params` "
                               "and `runs`; only actions return `started`.");
  out.include(&self::progress);
  out.field("backfill_id", &self::id);
  out.field("status", &backfill_status)
    .one_of({"IN_PROGRESS", "STOPPING", "STOPPED", "FAILED", "SUCCEEDED"});
  out.field("name", [](const self& x) { return x.spec.name; }).omit_empty();
  out.field("from", [](const self& x) { return x.spec.from; });
  out.field("to", [](const self& x) { return x.spec.to; });
  out.field("concurrency", [](const self& x) { return x.spec.concurrency; }).omit_empty();
  out.field("created_by", &self::author);
  out.field("create_time", &self::create_time);
  out.field("end_time", &self::end_time).omit_empty();
  out.field("run_params", &self::run_params).ref("Params");
  out.field("runs", &self::runs);
}

} // namespace tutti::engine::views
