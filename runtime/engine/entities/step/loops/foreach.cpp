#include "runtime/engine/entities/step/loops/foreach.hpp"

#include "runtime/engine/entities/loop/changed_values.hpp"
#include "runtime/engine/entities/step/loops/concurrency.hpp"
#include "runtime/engine/entities/step/loops/failures.hpp"
#include "runtime/engine/entities/step/loops/key_order.hpp"
#include "runtime/engine/entities/step/loops/long_lists.hpp"
#include "runtime/engine/entities/step/loops/retry_queue.hpp"
#include "runtime/engine/entities/step/loops/seed.hpp"
#include "runtime/engine/machine/processor.hpp"
#include "runtime/engine/messages/interval_algebra.hpp"
#include "runtime/engine/rules/graph/approvals/asked_again.hpp"
#include "runtime/engine/rules/graph/carried_leaves.hpp"
#include "runtime/engine/rules/graph/step_outcomes.hpp"
#include "runtime/engine/rules/params/param_rules.hpp"
#include "runtime/engine/state/step_failure.hpp"
#include "runtime/model/failure_limit.hpp"
#include "runtime/model/ids.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace tutti::engine {

loop_spec spec_of_foreach(const step_memory& mem, const surroundings& ctx) {
  auto& loop = *mem.state.loop;
  auto spec = make_loop_spec(mem, loop.inline_id, loop.inline_run, loop.target, ctx.now);
  if (auto values = shared_loop_values(mem, loop.long_lists))
    spec.loop_values = std::move(*values);
  spec.ancestor_iterations = loop.ancestor_iterations;
  bind_approvals(spec, mem);
  return spec;
}

namespace {

chunk_running& running_of(foreach_state& loop, std::int64_t chunk) {
  auto i = std::lower_bound(loop.running.begin(), loop.running.end(), chunk,
                            [](const auto& x, std::int64_t y) { return x.chunk < y; });
  if (i == loop.running.end() || i->chunk != chunk)
    i = loop.running.insert(i, {chunk, 0});
  return *i;
}

std::uint64_t bits_between(std::int64_t first, std::int64_t last) {
  auto n = last - first + 1;
  auto ones = n == 64 ? ~0ULL : (1ULL << n) - 1;
  return ones << first;
}

using member = interval_set foreach_state::*;

constexpr member ended_sets[] = {&foreach_state::succeeded, &foreach_state::failed,
                                 &foreach_state::stopped, &foreach_state::timed_out};
/// Also those that run again in a run of their own.
constexpr member taken_sets[] = {&foreach_state::succeeded, &foreach_state::failed,
                                 &foreach_state::stopped, &foreach_state::timed_out,
                                 &foreach_state::again};

/// The first iteration from `x` on that was neither kept nor asked for by itself.
std::int64_t next_free(const foreach_state& loop, std::int64_t x) {
  for (auto moved = true; moved;) {
    moved = false;
    for (auto set : taken_sets)
      if ((loop.*set).contains(x)) {
        x = (loop.*set).next_outside(x);
        moved = true;
      }
    if (x == loop.target) {
      ++x;
      moved = true;
    }
  }
  return x;
}

/// The first iteration from `x` on that is passed over; nothing (0) if there is none.
std::int64_t next_kept(const foreach_state& loop, std::int64_t x) {
  auto out = loop.target >= x ? loop.target : 0;
  for (auto set : taken_sets)
    if (auto n = (loop.*set).next_inside(x); n != 0 && (out == 0 || n < out))
      out = n;
  return out;
}

/// What succeeded stays, or, when one iteration or a `chosen` set is asked for, all others that
/// have ended. They are matched by position.
status keep_ended(foreach_state& loop, foreach_state before, std::int64_t target,
                  const model::restart_config* chosen) {
  if (before.inline_id != loop.inline_id)
    return unit{};
  if (target > loop.total)
    return error{ec::bad_request, "the restart asks for iteration " + std::to_string(target)
                                    + " of a loop with " + std::to_string(loop.total)};
  auto launched = std::max(before.next, before.ancestor_iterations);
  if (target > launched)
    return error{ec::bad_request,
                 "the restart asks for iteration " + std::to_string(target)
                   + ", which has not run since its loop was restarted from the beginning"};
  for (auto set : ended_sets) {
    if (target == 0 && chosen == nullptr && set != &foreach_state::succeeded)
      continue;
    loop.*set = std::move(before.*set);
    (loop.*set).cut_above(loop.total);
    (loop.*set).remove(target);
  }
  loop.with_errors = std::move(before.with_errors);
  loop.with_errors.cut_above(loop.total);
  loop.outcomes = std::move(before.outcomes);
  loop.target = target;
  loop.next = std::min(next_free(loop, 1) - 1, loop.total);
  loop.leaves = std::move(before.leaves);
  loop.ancestor_iterations = launched;
  return unit{};
}

/// Takes over what an earlier attempt has done with the same inputs.
status continue_foreach(foreach_state& loop, const step_memory& mem, const surroundings& ctx,
                        std::string& note) {
  const auto& reader = *ctx.rows;
  auto before = loop_before(mem, reader, [](auto& x) { return x.loop.has_value(); });
  if (!before)
    return before.error();
  const auto below = restart_of_loop(mem, loop.inline_id);
  if (!below)
    return below.error();
  const auto target = target_of(*below);
  if (target != 0 && !*before)
    return error{ec::bad_request, "the restart asks for an iteration of a loop that never started"};
  if (!*before)
    return unit{};
  auto reason = reason_to_start_over(mem, **before, reader);
  if (!reason)
    return reason.error();
  note = std::move(*reason);
  if (!note.empty())
    return unit{};
  auto changed = forget_changed_iterations(mem, loop.total, **before, reader);
  if (!changed)
    return changed.error();
  if (!changed->empty())
    note = "Earlier results are discarded for the iterations whose loop values have changed: "
           + intervals_text(*changed) + ".";
  auto& earlier = *(*before)->state.loop;
  const auto renews = loop_asks_again(mem, (*before)->run_id, reader);
  if (!renews)
    return renews.error();
  loop.renewal_run_id = *renews ? mem.id.run_id : earlier.renewal_run_id;
  const auto review = TUTTI_TRY(reason_to_review_iterations(mem, **before, reader));
  if (!review.empty())
    note += (note.empty() ? "" : " ") + review;
  if (*renews || !review.empty()) {
    *changed = set_union(*changed, std::exchange(earlier.succeeded, {}));
    earlier.with_errors = {};
  }
  const auto complete = target != 0 && earlier.succeeded.contains(target);
  const auto* chosen = chosen_iterations(*mem.run, mem.state.again, mem.id.step_id);
  if (auto ok = keep_ended(loop, std::move(earlier), target, chosen); !ok)
    return ok;
  if (chosen != nullptr)
    queue_retries(loop, *chosen, loop.inline_run, *changed);
  // It succeeded, and only what is incomplete was asked for.
  if (complete && policy_at_end(*below->restart) == model::run_policy::restart_from_incomplete) {
    loop.succeeded.add(target);
    loop.target = 0;
  }
  return unit{};
}

/// Iterations of one chunk, from `first` to at most `last`. Returns their number.
result<std::int64_t> order_iterations(step_memory& mem, std::int64_t first, std::int64_t last,
                                      const surroundings& ctx, outcome& out) {
  auto& loop = *mem.state.loop;
  auto chunk = (first - 1) / chunk_size;
  auto to = loop_part_entity(loop.inline_id, chunk, loop.inline_run);
  auto order = TUTTI_TRY(request_with_items(mem, first, last, ctx));
  last = order.last;
  if (seed(loop.seeded, shard_of(to, ctx.options->shards)))
    order.spec = spec_of_foreach(mem, ctx);
  send(out, std::move(to), std::move(order));
  mark_running(loop, first, last);
  return last - first + 1;
}

/// Launches up to `slots` iterations of one chunk by their numbers. Returns their number.
result<std::int64_t> launch_in_order(step_memory& mem, std::int64_t slots, const surroundings& ctx,
                                     outcome& out) {
  auto& loop = *mem.state.loop;
  skip_kept_iterations(loop);
  if (loop.next == loop.total)
    return std::int64_t{0};
  auto kept = next_kept(loop, loop.next + 1);
  auto until = kept == 0 ? loop.total : std::min(kept - 1, loop.total);
  auto n = std::min({slots, until - loop.next, chunk_size - loop.next % chunk_size});
  n = TUTTI_TRY(order_iterations(mem, loop.next + 1, loop.next + n, ctx, out));
  loop.next += n;
  return n;
}

/// Launches one iteration. Returns 0 if none is left.
result<std::int64_t> launch_by_key(step_memory& mem, key_order& keys, const surroundings& ctx,
                                   outcome& out) {
  const auto iteration = TUTTI_TRY(keys.take_next());
  return iteration == 0 ? std::int64_t{0} : order_iterations(mem, iteration, iteration, ctx, out);
}

bool has_launched_all(const foreach_state& loop) {
  return loop.next == loop.total && loop.postponed_count() == 0;
}

} // namespace

void skip_kept_iterations(foreach_state& loop) {
  loop.next = std::min(next_free(loop, loop.next + 1) - 1, loop.total);
}

void tell_part(step_memory& mem, std::int64_t chunk, const surroundings& ctx, outcome& out) {
  auto& loop = *mem.state.loop;
  auto to = loop_part_entity(loop.inline_id, chunk, loop.inline_run);
  if (!seed(loop.seeded, shard_of(to, ctx.options->shards)))
    return;
  send(out, std::move(to), run_iterations{1, 0, spec_of_foreach(mem, ctx), {}});
}

void mark_running(foreach_state& loop, std::int64_t first, std::int64_t last) {
  running_of(loop, (first - 1) / chunk_size).bits |= bits_between((first - 1) % chunk_size,
                                                                  (last - 1) % chunk_size);
}

bool has_ended(const foreach_state& loop, std::int64_t iteration) {
  return std::any_of(std::begin(ended_sets), std::end(ended_sets),
                     [&](auto set) { return (loop.*set).contains(iteration); });
}

void forget_end(foreach_state& loop, std::int64_t iteration) {
  for (auto set : ended_sets)
    (loop.*set).remove(iteration);
  loop.with_errors.remove(iteration);
  if (loop.retries)
    loop.retries->waiting.remove(iteration);
}

result<foreach_state> begin_loop(const step_memory& mem, const surroundings& ctx,
                                 std::string& note) {
  auto& definition = mem.definition();
  auto& run = *mem.run;
  auto depth = static_cast<std::int64_t>(run.initiator().ancestors.size()) + 1;
  if (depth >= ctx.options->depth_max)
    return error{ec::bad_request, "foreach step " + to_string(mem.id) + " would nest "
                                    + std::to_string(depth) + " levels deep; the limit is "
                                    + std::to_string(ctx.options->depth_max)};
  auto long_lists = find_long_lists(mem);
  auto values = shared_loop_values(mem, long_lists);
  if (!values)
    return values.error();
  auto total = iteration_count(*values, ctx.options->foreach_iterations_max);
  if (!total)
    return total.error();
  auto leaves
    = static_cast<std::int64_t>(std::count_if(definition.steps->begin(), definition.steps->end(),
                                              [](auto& x) { return !has_runs_below(x.type); }));
  if (leaves > 0 && *total > ctx.options->leaf_steps_max / leaves)
    return error{ec::bad_request,
                 "foreach step " + to_string(mem.id) + " would run " + std::to_string(*total)
                   + " × " + std::to_string(leaves) + " leaf steps; an instance may have "
                   + std::to_string(ctx.options->leaf_steps_max) + " (option leaf-steps-max)"};
  foreach_state loop;
  loop.inline_id = model::foreach_workflow_id(place_of_loop(mem));
  // A restarted run makes new runs of its iterations.
  auto number = next_loop_run(mem.id, mem.state.attempt, *ctx.rows);
  if (!number)
    return number.error();
  loop.inline_run = *number;
  loop.total = *total;
  loop.long_lists = std::move(long_lists);
  loop.strict = definition.strict_ordering.value_or(false);
  loop.limit = concurrency_limit(definition, run, *ctx.options);
  if (definition.max_failures)
    loop.failures_max = model::failure_limit(*definition.max_failures, loop.total).value_or(1);
  if (auto ok = continue_foreach(loop, mem, ctx, note); !ok)
    return ok.error();
  return loop;
}

status launch_target(step_memory& mem, const surroundings& ctx, outcome& out) {
  auto target = mem.state.loop->target;
  if (target == 0)
    return unit{};
  mem.state.loop->with_errors.remove(target);
  tell_part(mem, 0, ctx, out);
  TUTTI_TRY(order_iterations(mem, target, target, ctx, out));
  return unit{};
}

status launch_iterations(step_memory& mem, const surroundings& ctx, outcome& out) {
  auto& loop = *mem.state.loop;
  if (mem.state.ending)
    return unit{};
  const auto has_capacity = TUTTI_TRY(loop.retries ? launch_retries(mem, ctx, out) : true);
  if (!has_capacity || failure_limit_reached(loop))
    return unit{};
  if (loop.ancestor_iterations > 0)
    tell_part(mem, 0, ctx, out);
  // Orders carry items, the first to each shard also the loop's params, and all must fit into one
  // entry of the log. Those that are left over follow with the next report.
  constexpr std::size_t orders_bytes_max = std::size_t{24} << 20U;
  std::size_t bytes = 0;
  std::size_t largest = 0;
  auto keys = key_order::open(mem, ctx);
  for (auto slots = free_slots(loop); slots > 0 && bytes + largest <= orders_bytes_max;) {
    const auto n = TUTTI_TRY(keys ? launch_by_key(mem, *keys, ctx, out)
                                  : launch_in_order(mem, slots, ctx, out));
    if (n == 0)
      break;
    slots -= n;
    const auto& order = out.sends.back().what->get<run_iterations>();
    if (slots == 0 || has_launched_all(loop) || (!order.spec && order.items.empty()))
      continue;
    // Without items, all orders with the loop's params have the same size.
    const auto size = largest != 0 && order.items.empty() ? largest
                                                          : encode_envelope(out.sends.back()).size();
    bytes += size;
    largest = std::max(largest, size);
  }
  return unit{};
}

void count_iterations(foreach_state& loop, const iterations_ended& report) {
  auto i = std::lower_bound(loop.running.begin(), loop.running.end(), report.chunk,
                            [](const auto& x, std::int64_t y) { return x.chunk < y; });
  if (i == loop.running.end() || i->chunk != report.chunk)
    return;
  add_chunk_bits(loop.succeeded, report.chunk, report.succeeded & i->bits);
  add_chunk_bits(loop.with_errors, report.chunk, report.with_errors & i->bits);
  add_chunk_bits(loop.failed, report.chunk, report.failed & i->bits);
  add_chunk_bits(loop.stopped, report.chunk, report.stopped & i->bits);
  add_chunk_bits(loop.timed_out, report.chunk, report.timed_out & i->bits);
  auto ended = i->bits & (report.succeeded | report.failed | report.stopped | report.timed_out);
  record_outcomes(loop, report, ended);
  i->bits &= ~ended;
  for (auto bits = loop.again.empty() ? 0 : ended; bits != 0; bits &= bits - 1)
    loop.again.remove(report.chunk * chunk_size + std::countr_zero(bits) + 1);
  loop.leaves.add(report.leaves);
  if (i->bits == 0)
    loop.running.erase(i);
}

void terminate_loop(const step_memory& mem, const terminate_run& how, outcome& out) {
  auto& loop = *mem.state.loop;
  for (auto& part : loop.running)
    send(out, loop_part_entity(loop.inline_id, part.chunk, loop.inline_run),
         terminate_iterations{{how.kind, how.caller, true, how.reason}});
}

std::int64_t running_count(const foreach_state& loop) {
  std::int64_t n = 0;
  for (auto& part : loop.running)
    n += std::popcount(part.bits);
  return n;
}

bool loop_is_over(const step_memory& mem) {
  auto& loop = *mem.state.loop;
  const auto done = !loop.dropping && (has_launched_all(loop) || failure_limit_reached(loop));
  return loop.running.empty() && (done || mem.state.ending);
}

} // namespace tutti::engine
