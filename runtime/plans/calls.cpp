#include "runtime/plans/calls.hpp"

#include "runtime/engine/entities/step/dynamic/call_exceptions.hpp"
#include "runtime/engine/entities/step/dynamic/history.hpp"
#include "runtime/engine/entities/step/dynamic/restart.hpp"

#include <fmt/format.h>

#include <algorithm>

// Describes, for the plan of a restart, which earlier calls of a dynamic step are kept and which
// run again. The step's Python function, the *driver*, runs again from its start. A kept call then
// returns its stored result instead of running. Each restart starts a *generation* of the driver's
// history, and generation 1 means that the history starts over.
namespace tutti::engine {

namespace {

constexpr std::size_t planned_calls_max = 100;
constexpr std::int64_t planned_history_entries_max = 1000;

step_decision decide_call(const call_record& call, const opened_history& history,
                          const call_exceptions& exceptions) {
  using enum restart_verdict;
  if (history.state.generation == 1)
    return {run, plan_reason::from_beginning, history.note};
  const auto repeats_caught = history.state.repeats_caught_failures;
  if (exceptions.handled.contains(call.number) && !repeats_caught)
    return {keep, plan_reason::complete,
            "The function has handled its failure, and gets it again."};
  if (call.status != model::step_status::succeeded)
    return {run, plan_reason::incomplete, fmt::format("It ended as {}.", to_string(call.status))};
  if (!is_current(call, history.state))
    return {run, plan_reason::approval_required, "Its approval does not cover this run."};
  if (exceptions.repeated.contains(call.number))
    return {run, plan_reason::upstream_runs,
            "It follows a call that runs again, or a cleanup may have undone it."};
  if (repeats_caught)
    return {keep, plan_reason::complete,
            "Its result is kept, unless the function had seen a failure before it made the call."};
  return {keep, plan_reason::complete,
          history.state.version_generation == history.state.generation
            ? "Its result is kept, unless its code was edited."
            : "Its result is kept."};
}

} // namespace

result<std::optional<planned_calls>> plan_calls(const step_memory& driver,
                                                const row_reader& reader) {
  const auto history = TUTTI_TRY(open_history(driver, reader));
  const auto& earlier = history.earlier;
  if (earlier.submitted == 0)
    return std::optional<planned_calls>{};
  const history_keys keys{driver.id, earlier};
  const auto exceptions = TUTTI_TRY(read_call_exceptions(keys, earlier.generation, reader));
  planned_calls out{.repeats_successes = history.state.succeeded < earlier.succeeded
                                         || !exceptions.repeated.empty()};
  const auto unread = std::max<std::int64_t>(0, earlier.submitted - planned_history_entries_max);
  auto number = earlier.submitted;
  for (; number > unread && out.latest.size() < planned_calls_max; --number) {
    const auto call = TUTTI_TRY(read_call(reader, keys, number));
    if (!call.is_value() && !exceptions.superseded.contains(number)
        && (is_current(call, earlier) || exceptions.handled.contains(number)))
      out.latest.push_back({call.name(), call.status, decide_call(call, history, exceptions)});
  }
  std::ranges::reverse(out.latest);
  out.is_truncated = number > 0;
  return std::optional{std::move(out)};
}

} // namespace tutti::engine
