#include "runtime/engine/views/survey/resume_plan.hpp"

#include "runtime/engine/approval/state.hpp"
#include "runtime/engine/census/pause.hpp"
#include "runtime/engine/rows/row_key.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/model/stored.hpp"

#include <boost/json.hpp>

#include <fmt/core.h>

#include <set>

namespace tutti::engine::views {

namespace {

constexpr std::size_t resume_plan_rows_max = 5000; ///< of each table in each shard

std::string remaining_time_text(time_ms ms) {
  constexpr time_ms second = 1000;
  constexpr time_ms minute = 60 * second;
  if (ms <= 0)
    return "immediately";
  return ms < 2 * minute ? fmt::format("{} s after the resume", (ms + second - 1) / second)
                         : fmt::format("{} min after the resume", ms / minute);
}

class resume_planner {
public:
  resume_planner(time_ms now, std::size_t first) : now_(now), first_(first) {}

  status add_approvals(const row_reader& shard, time_ms downtime_ms) {
    auto end = open_approvals_prefix();
    ++end.back();
    return scan<open_approval>(shard, open_approvals_prefix(), end, [&](const open_approval& row) {
      approval_steps_.insert(to_string(row.step));
      std::string message = "waits for approval again; an answer after the backup is forgotten";
      const auto expires = row.expire_time == 0 ? 0 : row.expire_time + downtime_ms;
      if (expires != 0)
        message += fmt::format(". Without an answer it is {} {}",
                               row.request.approves_on_timeout ? "APPROVED" : "rejected",
                               remaining_time_text(expires - now_));
      add("approval", row.step, message, expires);
    });
  }

  status add_interrupted_steps(const row_reader& shard, time_ms /*downtime_ms*/) {
    const auto [first, end] = rows::table('X');
    return scan<entity_id>(shard, first, end, [&](const entity_id& step) {
      if (step.kind == entity_kind::step)
        add("interrupted", step,
            "was in progress, and may have finished since; it runs again unless its job is found");
    });
  }

  status add_due_timers(const row_reader& shard, time_ms downtime_ms) {
    const auto end = rows::key_builder{'T'}.number(now_ + 1).key;
    return scan<rows::stored_timer>(shard, rows::table('T').first, end, [&](const auto& row) {
      add_timer(row.entity, row.timer, downtime_ms);
    });
  }

  boost::json::value finish(time_ms downtime_ms, bool is_paused) {
    return boost::json::object{{"paused", is_paused},
                               {"downtime_ms", downtime_ms},
                               {"count", count_},
                               {"incomplete", is_incomplete_},
                               {"elements", std::move(elements_)}};
  }

private:
  template <class Row, class Visitor>
  status scan(const row_reader& shard, const std::string& first, const std::string& end,
              Visitor visit) {
    std::size_t count = 0;
    return shard.scan(first, end, [&](std::string_view /*key*/, std::string_view value) {
      const auto row = ++count <= resume_plan_rows_max ? model::decode<Row>(value) : error{};
      if (row)
        visit(*row);
      is_incomplete_ = is_incomplete_ || !row;
      return count <= resume_plan_rows_max;
    });
  }

  void add_timer(const entity_id& owner, const timer_fired& timer, time_ms downtime_ms) {
    const auto is_step = owner.kind == entity_kind::step;
    if (timer.kind == timer_kind::run_timeout || timer.kind == timer_kind::step_timeout)
      add("timeout", owner,
          "times out " + remaining_time_text(timer.due + downtime_ms - now_)
            + " unless it finishes",
          timer.due + downtime_ms);
    else if (timer.kind == timer_kind::time_trigger)
      add("schedule", owner,
          "catches up on its missed times, including those whose runs started after the backup",
          timer.due);
    else if (timer.kind == timer_kind::deadline)
      add("deadline", owner, "checks its deadlines, which may run its on_late hooks", timer.due);
    else if (is_step && timer.kind == timer_kind::retry)
      add("retry", owner, "starts its next attempt immediately", timer.due);
    else if (is_step && timer.kind == timer_kind::sleep
             && !approval_steps_.contains(to_string(owner)))
      add("timer", owner, "ends its wait immediately", timer.due);
  }

  void add(std::string_view kind, const entity_id& subject, const std::string& message,
           time_ms time = 0) {
    if (++count_ > first_)
      return;
    boost::json::object item{{"kind", kind}, {"workflow_id", subject.workflow_id}};
    if (subject.run_id != 0) {
      item["workflow_instance_id"] = subject.instance_id;
      item["workflow_run_id"] = subject.run_id;
    }
    if (subject.kind == entity_kind::step)
      item["step_id"] = subject.step_id;
    if (time != 0)
      item["time"] = time;
    item["message"] = message;
    elements_.push_back(std::move(item));
  }

  time_ms now_;
  std::size_t first_;
  std::size_t count_ = 0;
  bool is_incomplete_ = false;
  std::set<std::string> approval_steps_;
  boost::json::array elements_;
};

} // namespace

json_result resume_plan(const shard_reader& from, time_ms now, std::size_t first) {
  std::vector<std::pair<shard_no, time_ms>> downtimes;
  for (shard_no shard = 0; shard < from.shards; ++shard) {
    const auto pause = read_pause(from.rows(shard));
    if (!pause)
      return pause.error();
    if (*pause)
      downtimes.emplace_back(shard, (*pause)->down_since == 0
                                      ? 0
                                      : std::max<time_ms>(0, now - (*pause)->down_since));
  }
  resume_planner planner{now, first};
  for (const auto add : {&resume_planner::add_approvals, &resume_planner::add_interrupted_steps,
                         &resume_planner::add_due_timers})
    for (const auto& [shard, downtime_ms] : downtimes)
      if (const auto added = (planner.*add)(from.rows(shard), downtime_ms); !added)
        return added.error();
  return planner.finish(downtimes.empty() ? 0 : downtimes.front().second, !downtimes.empty());
}

} // namespace tutti::engine::views
