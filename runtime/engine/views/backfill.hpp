#pragma once

#include "runtime/engine/messages/message.hpp"
#include "runtime/engine/views/views.hpp"

#include <cstdint>
#include <string>
#include <vector>

/// Runs for a stretch of past time. A backfill has no state of its own: each time has a request id
/// that follows from it, and the workflow's table of requests says which of them have a run.
namespace tutti::engine::views {

struct backfill_request {
  std::string workflow_id{};
  std::string from{}; ///< `2026-01-31`, `20260131` or `2026-01-31T06:30`; both ends count
  std::string to{};
  std::string timezone{}; ///< empty: that of the first time trigger, else UTC
  bool daily = false;     ///< one run a day even if there is a schedule
  /// Another name or other params make another backfill, which runs the same times again.
  std::string name{};
  model::param_map run_params{};
};

enum class backfill_state : std::uint8_t {
  done,
  running,
  queued,
  failed, ///< or stopped, or timed out
  missing,
  future, ///< the schedule will start it
};

struct backfill_slot {
  time_ms run_ts = 0;
  std::string label{}; ///< the day, or the time by the local clock
  std::string timezone{};
  std::string request_id{};
  backfill_state state = backfill_state::missing;
  std::int64_t instance_id = 0;
};

struct backfill_plan {
  backfill_request asked{}; ///< with `timezone` and `daily` as they apply
  std::int64_t version = 0;
  model::run_rule rule = model::run_rule::sequential;
  std::vector<backfill_slot> slots{}; ///< in the order of time
  std::int64_t started = 0;
};

/// Errors: not_found; bad_request, also for more than 10,000 times.
result<backfill_plan> plan_backfill(const shard_reader& from, backfill_request asked, time_ms now);

/// Refuses if the run strategy would make the runs stop one another.
status check_backfill_strategy(const backfill_plan& plan);

start_run backfill_start(const backfill_plan& plan, const backfill_slot& slot,
                         const std::string& caller);

boost::json::value backfill_json(const backfill_plan& plan);

} // namespace tutti::engine::views
