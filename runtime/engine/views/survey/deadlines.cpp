#include "runtime/engine/views/survey/deadlines.hpp"

#include "runtime/cron/due.hpp"
#include "runtime/engine/views/survey/forecast.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace tutti::engine::views::survey {

namespace {

/// One check reads the steps of so many runs, and the summaries of ten times as many.
constexpr std::size_t runs_forecast_max = 100;
constexpr std::int64_t check_pause_min_ms = 500;
/// A retry moves a forecast at once, so a large margin is no reason to wait longer.
constexpr std::int64_t run_check_pause_max_ms = 60'000;
constexpr std::int64_t idle_check_pause_max_ms = 3'600'000;

class deadline_check {
public:
  deadline_check(reader& read, const workflow_state& state, time_ms now)
    : read_(read),
      state_(state),
      id_(state.workflow_id),
      now_(now),
      forecasts_(read, state.workflow_id, now) {}

  deadlines_checked run() {
    time_ms next_free = 0;
    for (const auto& active : unfinished_runs('A', 0))
      if (const auto end_time = check_run(active, 0); next_free == 0 || end_time < next_free)
        next_free = end_time;
    for (const auto& queued : unfinished_runs('Q', state_.queue_floor))
      if (queued.summary.due_time > state_.deadlines.queued_due)
        check_run(queued, next_free);
    check_missing_run();
    if (state_.active_count + state_.queued_count > 0)
      check_within(run_check_pause_max_ms);
    return std::move(out_);
  }

private:
  /// From the table of active or of queued runs, the oldest first.
  std::vector<known_run> unfinished_runs(rows::table_id table, std::int64_t first_instance) {
    std::vector<std::string> keys;
    const auto end = rows::range_of_prefix(rows::workflow_prefix(table, id_)).second;
    read_.take(read_.from.of(workflow_entity(id_))
                 .scan(rows::runs_prefix(table, id_, first_instance), end,
                       [&](std::string_view key, std::string_view) {
                         keys.emplace_back(key);
                         return keys.size() < 10 * runs_forecast_max;
                       }));
    std::vector<known_run> runs;
    for (const auto& key : keys) {
      auto found = runs.size() < runs_forecast_max ? read_.run_at(key) : std::nullopt;
      if (found && found->summary.due_time != 0 && found->summary.backfill_id == 0
          && !found->summary.reported_late)
        runs.push_back(std::move(*found));
    }
    return runs;
  }

  /// Returns when the run is expected to finish.
  time_ms check_run(const known_run& run, time_ms start) {
    const auto forecast = forecasts_.of(run, start);
    if (!forecast)
      return now_;
    const auto due_time = run.summary.due_time;
    if (misses(*forecast, due_time))
      report(run.name, due_time, *forecast);
    else
      check_before_miss(due_time, forecast->end_time, run_check_pause_max_ms);
    return forecast->end_time;
  }

  /// A workflow without a schedule is expected to start once between two deadlines.
  void check_missing_run() {
    const auto due = cron::parse_due(state_.snapshot.properties.due.value_or(""));
    auto stored = due && state_.active_version != 0 ? read_.definition(state_) : std::nullopt;
    if (!stored || (stored->time_triggers && !stored->time_triggers->empty()))
      return;
    const auto definition = read_.take(compile(std::move(*stored)));
    if (!definition)
      return;
    const auto last = read_.last_runs(id_, 1);
    const auto is_open = [&](time_ms due_time) {
      return due_time > std::max({state_.deadlines.missing_due, state_.activate_time,
                                  state_.snapshot.create_time.value_or(0)})
             && (last.empty() || last.front().summary.create_time < due->previous(due_time - 1));
    };
    const auto previous = due->previous(now_);
    const auto due_time = is_open(previous) ? previous : due->next(now_);
    // After a deadline that needs nothing more, the next one has to be looked at.
    check_within(std::min(due->next(now_) - now_, idle_check_pause_max_ms));
    if (!is_open(due_time))
      return;
    run_forecast forecast{.end_time = now_ + forecasts_.duration_ms(**definition)};
    if (!misses(forecast, due_time))
      return check_before_miss(due_time, forecast.end_time, idle_check_pause_max_ms);
    forecast.cause = missing_cause((*definition)->workflow);
    report({id_, 0, 0}, due_time, forecast);
    // The deadline that has just been reported may not be the next one.
    check_within(run_check_pause_max_ms);
  }

  std::string missing_cause(const model::workflow& definition) {
    constexpr std::size_t signals_named_max = 5;
    std::string signals;
    std::string upstream;
    std::size_t named = 0;
    for (const auto& link : catalog_entry_of(state_, definition).links)
      if (link.role == signal_role::triggers && ++named <= signals_named_max) {
        signals.append(signals.empty() ? ", and waits for " : ", ").append(link.signal);
        upstream += upstream_text(read_, link.signal);
      }
    return "it has not started" + signals + upstream;
  }

  void report(const run_name& run, time_ms due_time, const run_forecast& forecast) {
    const auto name = run.instance_id == 0 ? id_ : fmt::format("{}/{}", id_, run.instance_id);
    const auto lateness = lateness_text(read_, id_, due_time, forecast.end_time, now_);
    out_.late.push_back(
      {.instance_id = run.instance_id,
       .run_id = run.run_id,
       .due_time = due_time,
       .alert = {.event = model::run_result::late,
                 .step_id = forecast.step_id,
                 .detail = forecast.cause,
                 .message = fmt::format("{} {}: {}", name, lateness, forecast.cause)}});
    if (out_.late.size() == runs_forecast_max)
      check_within(0);
  }

  /// Without a retry, a forecast slips no faster than time passes. The lower bound keeps a
  /// small margin from causing constant checks long before the deadline.
  void check_before_miss(time_ms due_time, time_ms end_time, std::int64_t pause_max_ms) {
    check_within(std::min(std::max(due_time - end_time, (due_time - now_) / 100), pause_max_ms));
  }

  void check_within(std::int64_t pause_ms) {
    const auto time = now_ + std::max(pause_ms, check_pause_min_ms);
    out_.next_check = out_.next_check == 0 ? time : std::min(out_.next_check, time);
  }

  reader& read_;
  const workflow_state& state_;
  const std::string& id_;
  time_ms now_;
  forecaster forecasts_;
  deadlines_checked out_{};
};

} // namespace

result<deadlines_checked> find_late_runs(const shard_reader& from, const std::string& workflow_id,
                                         time_ms now) {
  reader read{from};
  const auto state = read.workflow(workflow_id);
  auto found = state ? deadline_check{read, *state, now}.run() : deadlines_checked{};
  return read.finish(std::move(found));
}

} // namespace tutti::engine::views::survey
