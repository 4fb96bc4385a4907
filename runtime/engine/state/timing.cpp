#include "runtime/engine/state/timing.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

namespace tutti::engine {

namespace {

/// Shortens the waits by `excess_ms` in total. Returns what they were too short for.
std::int64_t shorten_waits(wait_times& waits, std::int64_t excess_ms) {
  if (excess_ms <= 0)
    return 0;
  for (const auto& [waits_for, duration_ms] : std::exchange(waits, {})) {
    const auto removed_ms = std::min(duration_ms, excess_ms);
    add_wait(waits, waits_for, duration_ms - removed_ms);
    excess_ms -= removed_ms;
  }
  return excess_ms;
}

/// The function of a dynamic workflow waits like this for its calls, whose own time counts instead.
bool is_wait_for_calls(const step_state& attempt, wait_kind kind) {
  return attempt.driver && (kind == wait_kind::parked || kind == wait_kind::rescheduled);
}

template <class Positions>
std::optional<std::size_t> last_to_finish(std::span<const step_waits> steps,
                                          const Positions& positions) {
  const auto rank = [&](std::size_t at) {
    return std::pair{steps[at].end_time, steps[at].is_working};
  };
  std::optional<std::size_t> last;
  for (const std::size_t position : positions)
    if (steps[position].end_time != 0 && (!last || rank(position) > rank(*last)))
      last = position;
  return last;
}

} // namespace

std::int64_t total_ms(const wait_times& waits) {
  std::int64_t sum = 0;
  for (const auto& wait : waits)
    sum += wait.second;
  return sum;
}

void add_wait(wait_times& waits, std::string_view waits_for, std::int64_t duration_ms) {
  if (duration_ms > 0)
    waits[waits_for] += duration_ms;
}

void add_waits(wait_times& waits, const wait_times& more) {
  for (const auto& [waits_for, duration_ms] : more)
    add_wait(waits, waits_for, duration_ms);
}

timed_span span_of_run(time_ms create_time, timed_span since_start) {
  auto span = std::move(since_start);
  if (span.start_time == 0)
    span.start_time = span.end_time;
  // An imported run is created after its start.
  if (create_time != 0 && create_time < span.start_time)
    add_wait(span.waits, "queue", std::exchange(span.start_time, create_time) - create_time);
  return span;
}

void extend_path(std::optional<timed_span>& path, timed_span next) {
  if (!path) {
    if (!next.waits.empty() || next.start_time < next.end_time)
      path = std::move(next);
    return;
  }
  // While both existed, either may have worked during the waits of the other.
  const auto overlap_ms = std::min(path->end_time, next.end_time)
                          - std::max(path->start_time, next.start_time);
  shorten_waits(path->waits, shorten_waits(next.waits, overlap_ms));
  add_waits(path->waits, next.waits);
  path->start_time = std::min(path->start_time, next.start_time);
  path->end_time = std::max(path->end_time, next.end_time);
}

wait_times waits_of_attempt(const step_state& attempt, time_ms now) {
  wait_times out;
  const auto add = [&](wait_kind kind, std::int64_t duration_ms) {
    // A parked sensor pauses between two polls, as a rescheduled one does. It needs no slot.
    const auto counted_as = kind == wait_kind::parked ? wait_kind::rescheduled : kind;
    if (!is_wait_for_calls(attempt, kind))
      add_wait(out, describe(counted_as).waits_for, duration_ms);
  };
  const auto current = attempt.current_wait();
  add(current, waited_ms(attempt, current, now));
  for (const auto& finished : attempt.waited)
    if (finished.kind != current)
      add(finished.kind, finished.duration_ms);
  if (const auto& below = attempt.path_below) {
    // A driver can wait beside its calls, and the clocks of other shards can differ.
    const auto& times = attempt.state;
    const auto rest_ms = times.end_time.value_or(now) - times.create_time.value_or(now)
                         - total_ms(out);
    auto waits_below = below->waits;
    shorten_waits(waits_below, total_ms(waits_below) - rest_ms);
    add_waits(out, waits_below);
  }
  return out;
}

wait_times waits_of_step(const step_state& attempt, time_ms now) {
  auto out = attempt.earlier_waits;
  add_waits(out, waits_of_attempt(attempt, now));
  add_wait(out, describe(wait_kind::retry).waits_for, now - attempt.state.end_time.value_or(now));
  return out;
}

wait_times waits_on_critical_path(const compiled_workflow& workflow,
                                  std::span<const step_waits> steps) {
  std::vector<std::size_t> all(steps.size());
  std::iota(all.begin(), all.end(), 0);
  wait_times out;
  for (auto step = last_to_finish(steps, all); step;
       step = last_to_finish(steps, workflow.dag.parents[*step]))
    add_waits(out, *steps[*step].waits);
  return out;
}

} // namespace tutti::engine
