#include "runtime/engine/entities/loop/processor.hpp"

#include "runtime/engine/messages/interval_algebra.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/graph/asked_values.hpp"
#include "runtime/engine/rules/graph/step_outcomes.hpp"
#include "runtime/engine/state/step.hpp"
#include "runtime/engine/state/timing.hpp"

// The entity of a loop *part*, which manages one chunk of 64 iterations on its own shard. A large
// foreach would overload the entity of its step if every iteration reported there. So the step
// sends a part the iterations to launch; the part starts their runs, collects their results as
// bits, and reports them in batches.
//
// The bits `launched` and `ended` make repeated messages harmless. A result of another run than the
// iteration's current one is ignored.
namespace tutti::engine {

result<outcome> decide(loop_part_memory& memory, const message& what, const surroundings& ctx) {
  return process(loop_processor{memory, ctx}, what);
}

status loop_processor::finish() {
  if (!changed_)
    return unit{};
  const auto& state = mem_.state;
  const auto& ends = state.unreported;
  invariant((state.ended & ~state.launched) == 0, "an iteration ends after its launch");
  invariant(state.reporting || (ends.succeeded | ends.failed | ends.stopped | ends.timed_out) == 0,
            "a report follows each end of an iteration");
  write_row(rows::loop_part(mem_.id.workflow_id, mem_.id.instance_id, mem_.id.run_id), state);
  return unit{};
}

status loop_processor::load_spec() {
  if (mem_.loop)
    return unit{};
  mem_.loop = TUTTI_TRY(load_loop(mem_.id.workflow_id, mem_.id.run_id, *ctx_.rows));
  return unit{};
}

/// The number of the iteration's current run: that of the loop, unless it was restarted alone.
std::int64_t loop_processor::run_of_iteration(std::int64_t iteration) const {
  for (auto& x : mem_.state.again)
    if (x.iteration == iteration)
      return x.run;
  return mem_.id.run_id;
}

status loop_processor::on(const run_ended& x) {
  if (x.run_id != run_of_iteration(x.instance_id))
    return unit{};
  if (!count(x.instance_id, x.status, x.leaves))
    return unit{};
  record_end(mem_.state.digest, {.iteration = x.instance_id,
                                 .run = x.run_id,
                                 .start_time = x.start_time,
                                 .end_time = x.end_time,
                                 .waited_ms = total_ms(x.waits),
                                 .failed_step = x.failed_job,
                                 .message = x.job_failure});
  if (x.start_time != 0)
    extend_path(mem_.state.unreported.path, {x.start_time, x.end_time, x.waits});
  mem_.state.unreported.values = x.values;
  if (auto& report = mem_.state.unreported; report.cause.empty() && !x.cause.empty()) {
    report.cause_iteration = x.instance_id;
    report.cause = x.cause;
  }
  if (x.outcomes != 0)
    add_outcomes(mem_.state.unreported.outcomes, x.outcomes,
                 set_between(x.instance_id, x.instance_id));
  if (x.with_errors)
    mem_.state.unreported.with_errors |= 1ULL << ((x.instance_id - 1) % chunk_size);
  return unit{};
}

/// Adds the end of an iteration to the next report. Returns false if it was counted before.
bool loop_processor::count(std::int64_t iteration, model::run_status as,
                           const leaf_counts& leaves) {
  auto bit = 1ULL << ((iteration - 1) % chunk_size);
  if ((mem_.state.launched & bit) == 0 || (mem_.state.ended & bit) != 0)
    return false;
  mem_.state.ended |= bit;
  changed_ = true;
  auto& pending = mem_.state.unreported;
  pending.leaves.add(leaves);
  switch (as) {
    case model::run_status::failed:
      pending.failed |= bit;
      break;
    case model::run_status::stopped:
      pending.stopped |= bit;
      break;
    case model::run_status::timed_out:
      pending.timed_out |= bit;
      break;
    default:
      pending.succeeded |= bit;
  }
  if (mem_.state.reporting)
    return true;
  // The message to itself queues behind what already waits, so reports grow under load.
  mem_.state.reporting = true;
  send(mem_.id, report_iterations{});
  return true;
}

status loop_processor::on(const report_iterations&) {
  if (!mem_.state.reporting)
    return unit{};
  TUTTI_TRY(load_spec());
  auto report = std::move(mem_.state.unreported);
  report.chunk = mem_.id.instance_id;
  mem_.state.unreported = {};
  mem_.state.reporting = false;
  changed_ = true;
  send(mem_.loop->spec.parent, std::move(report));
  out_.at_rest = mem_.state.launched == mem_.state.ended;
  return unit{};
}

status loop_processor::on(const ask_values& x) {
  auto values = values_of_part(
    mem_.id.workflow_id, mem_.state.ended, [&](auto i) { return run_of_iteration(i); }, x,
    *ctx_.rows);
  if (!values && values.error().code == ec::unavailable) {
    return postpone();
  }
  TUTTI_TRY(values);
  send(told(x, std::move(*values)));
  out_.at_rest = mem_.state.launched == mem_.state.ended && !mem_.state.reporting;
  return unit{};
}

status loop_processor::on(const terminate_iterations& x) {
  mem_.state.ending = x.how;
  changed_ = true;
  for (std::int64_t i = 0; i < chunk_size; ++i) {
    auto bit = 1ULL << i;
    auto iteration = mem_.id.instance_id * chunk_size + i + 1;
    if ((mem_.state.launched & bit) != 0 && (mem_.state.ended & bit) == 0)
      send(instance_entity(mem_.id.workflow_id, iteration, run_of_iteration(iteration)), x.how);
  }
  return unit{};
}

} // namespace tutti::engine
