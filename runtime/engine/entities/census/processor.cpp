#include "runtime/engine/entities/census/processor.hpp"

#include "runtime/engine/bookkeeping/index/change_log.hpp"
#include "runtime/engine/bookkeeping/index/groups.hpp"
#include "runtime/engine/bookkeeping/index/uses.hpp"
#include "runtime/engine/bookkeeping/sink/rules.hpp"
#include "runtime/engine/entities/signal/index.hpp"
#include "runtime/engine/machine/slice_budget.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/state/workflow.hpp"

// The census is the entity that acts for a whole shard. It counts the shard's workflows, stores its
// sinks, and visits all workflows when something changes for all of them: a retention option, or an
// upgrade that adds an index. An idle workflow is not in memory, and would never notice such a
// change by itself.
//
// A *walk* scans the workflow rows in small slices, with a stored cursor and a pause in between, so
// that it does not load all workflows together. It wakes those whose retention is outdated, and
// asks workflows and signals without index rows to write them. Readers may trust the index
// (`has_use_index`) only after a walk that has found nothing missing.
//
// The *index of uses* lists the signals, workflows and templates that each workflow refers to.
// `use_walks` counts the walks for it: the first builds it, and the second verifies it.
namespace tutti::engine {

namespace {

// All shards walk at once, and a workflow that is woken takes memory.
constexpr std::size_t workflows_per_slice = 16;
constexpr time_ms walk_pause_ms = 200;

/// A time just after the latest end of any run in the shard. Runs that end from then on are in the
/// index by project; earlier ones may not be.
result<time_ms> after_last_run_end(const row_reader& shard) {
  time_ms after = 0;
  for (const auto ended_as : end_statuses)
    for (const auto late : {false, true}) {
      const auto [from, to] = rows::range_of_prefix(rows::ended_prefix(ended_as, late));
      TUTTI_TRY(shard.scan_back(from, to, [&](std::string_view key, std::string_view) {
        after = std::max(after,
                         rows::parse_ended_key(key).value_or(rows::ended_key{}).end_time + 1);
        return false;
      }));
    }
  return after;
}

} // namespace

status census_processor::on(const count_workflow& x) {
  if (x.group)
    TUTTI_TRY(apply_group_change(*x.group, x.change, ctx_, out_));
  else
    mem_.state.workflow_count += x.change;
  mem_.state.removed_end_time = std::max(mem_.state.removed_end_time, x.removed_end_time);
  return walk_if_outdated();
}

status census_processor::on(const resume_entity&) {
  // The last walk has failed, or the protocol has risen.
  if (mem_.state.due == 0)
    mem_.state.use_walks = 0;
  return walk_if_outdated();
}

status census_processor::on(const timer_fired& x) {
  if (x.kind == timer_kind::deletion)
    return x.due == mem_.state.signal_due ? walk_signals() : status{unit{}};
  return x.due == mem_.state.due ? walk() : status{unit{}};
}

status census_processor::on(const open_change_log& x) {
  write_bytes(rows::run_change(0), x.signals ? signals_are_logged : "");
  out_.answer = workflow_acted{};
  return walk_if_outdated();
}

status census_processor::on(const put_sinks& request) {
  const auto decided = decide_sinks(request, ctx_, out_);
  return decided ? walk_if_outdated() : decided;
}

status census_processor::on(const advance_sink& report) {
  const auto decided = decide_sinks(report, ctx_, out_);
  return decided ? walk_if_outdated() : decided;
}

/// Starts a walk from the beginning if a retention option has changed, or if an upgrade has added
/// something that no walk has built yet.
status census_processor::walk_if_outdated() {
  auto& state = mem_.state;
  const auto kept_ms = ctx_.options->partition_retention_ms;
  if (std::exchange(state.partition_retention_ms, kept_ms) != kept_ms)
    state.policy.reset();
  if (state.use_walks == 0)
    state.use_walks = 1;
  else if (state.policy == ctx_.options->retention && state.has_records)
    return unit{};
  state.has_records = true;
  state.policy = ctx_.options->retention;
  state.next_key = rows::table('W').first;
  state.next_index_key.clear();
  return state.due == 0 ? walk() : status{unit{}};
}

status census_processor::walk() {
  auto& state = mem_.state;
  slice_budget budget{workflows_per_slice};
  const auto from = state.next_key;
  auto ok = ctx_.rows->scan(from, rows::table('W').second, [&](auto key, auto value) {
    // One damaged row must not hide the other workflows.
    const auto one = model::decode<workflow_state>(value);
    if (one && one->latest_version != 0
        && (!retention_is_current(*one, ctx_.options->retention)
            || (one->keys.since != 0
                && one->keys.retention_ms != ctx_.options->partition_retention_ms)
            || (state.has_records && one->keys.since == 0)))
      send(workflow_entity(one->workflow_id), resume_entity{});
    if (one && one->latest_version != 0 && state.use_walks != 0)
      check_uses(one->workflow_id);
    state.next_key = std::string{key} + '\0';
    return budget.spend(value.size());
  });
  if (state.use_walks != 0)
    TUTTI_TRY(check_signal_index(budget));
  // The walk ends with a slice that reaches the end and wakes nobody. Workflows that were woken
  // just now have yet to count themselves.
  if (budget.has_room() && out_.sends.empty()) {
    state.count_is_complete = true;
    state.next_key.clear();
    state.next_index_key.clear();
    const auto lacks_uses = std::exchange(state.walk_lacks_uses, false);
    if (!state.has_use_index && state.use_walks != 0 && !lacks_uses)
      state.project_runs_since = TUTTI_TRY(after_last_run_end(*ctx_.rows));
    state.has_use_index = state.use_walks != 0 && !lacks_uses;
    if (lacks_uses && state.use_walks++ == 1)
      state.next_key = rows::table('W').first;
  }
  if (state.next_key.empty()) {
    state.due = 0;
  } else {
    state.due = std::max(ctx_.now + walk_pause_ms, state.due + 1);
    arm(timer_kind::retention, state.due);
  }
  return ok;
}

void census_processor::check_uses(const std::string& workflow_id) {
  if (const auto row = ctx_.rows->get(rows::uses(workflow_id)); row && *row)
    return;
  request_uses(workflow_entity(workflow_id));
}

status census_processor::check_signal_index(slice_budget& budget) {
  // A signal that is not woken costs only a few reads.
  constexpr std::size_t signals_per_item = 32;
  auto& next = mem_.state.next_index_key;
  std::size_t count = 0;
  for (const auto& prefix : indexed_signal_prefixes()) {
    const auto check = [&](std::string_view key, std::string_view) {
      next = std::string{key} + '\0';
      const std::string name = next.c_str() + prefix.size();
      // One damaged row must not hide the other signals.
      const auto missing = missing_signal_index(name, *ctx_.rows);
      const auto is_indexed = missing ? missing->empty() : missing.error().code == ec::corrupt;
      if (!is_indexed)
        request_uses(signal_entity(name));
      return (is_indexed && ++count % signals_per_item != 0) || budget.spend(key.size());
    };
    const auto from = std::max(prefix, next);
    if (const auto end = rows::range_of_prefix(prefix).second; budget.has_room() && from < end)
      TUTTI_TRY(ctx_.rows->scan(from, end, check));
  }
  return unit{};
}

void census_processor::request_uses(entity_id owner) {
  mem_.state.walk_lacks_uses = true;
  mem_.state.has_use_index = false;
  send(std::move(owner), record_uses{});
}

status census_processor::finish() {
  TUTTI_TRY(follow_signal_retention());
  invariant(mem_.state.policy.has_value(), "a census begins with a walk");
  write_row(std::string{census_key}, mem_.state);
  return unit{};
}

result<outcome> decide(census_memory& memory, const message& what, const surroundings& ctx) {
  return process(census_processor{memory, ctx}, what);
}

} // namespace tutti::engine
