#include "runtime/engine/entities/workflow/runs/table.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/base/not_found.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/bookkeeping/index/run_terms.hpp"
#include "runtime/engine/bookkeeping/index/update.hpp"
#include "runtime/model/environments/names.hpp"

#include <algorithm>

// The life of a run as its workflow records it: admitted, launched, finished and erased. Each
// transition changes the run's summary together with the queue rows, the list of running runs, the
// counts and the indexes, so that they always agree.
//
// A decision cannot read its own writes from rows. Changed summaries therefore stay in `summaries_`
// until `save`, where `summary_of` finds them and other components can follow them.
//
// A *summary* is the small row that the workflow keeps about a run, and a `run_ref` is the pair of
// instance and run number. A failure *blocks* the queue of a strictly sequential workflow until it
// is cleared. `own_` is the workflow's state, through which this component changes its own fields.
namespace tutti::engine {

void run_table::record_admission(run_ref run, run_summary summary) {
  const auto& id = state_.workflow_id;
  invariant((run.second == 1) == (run.first == state_.latest_instance_id + 1),
            "a new instance has the next number");
  own_.latest_instance_id = std::max(state_.latest_instance_id, run.first);
  write_row(rows::request(id, summary.uuid),
            rows::run_reference{.instance_id = run.first, .run_id = run.second});
  if (is_terminal(summary.status)) {
    count_end(run, summary);
  } else if (summary.queued) {
    enter_queue(run);
  } else {
    limits_.record_launch(run, summary);
    running_.push_back(run);
    write_bytes(rows::active(id, run.first, run.second), {});
  }
  summaries_[run] = std::move(summary);
  touch();
}

void run_table::record_launch(run_ref run, run_summary summary) {
  invariant(!is_terminal(summary.status), "a run that has ended never begins");
  leave_queue(run);
  summary.queued = false;
  limits_.record_launch(run, summary);
  running_.push_back(run);
  write_bytes(rows::active(state_.workflow_id, run.first, run.second), {});
  summaries_[run] = std::move(summary);
  touch();
}

void run_table::record_end(run_ref run, run_summary summary) {
  invariant(is_terminal(summary.status), "a run ends with a terminal status");
  limits_.record_end(run, summary, !summary.queued);
  if (std::exchange(summary.queued, false)) {
    leave_queue(run);
  } else {
    if (auto at = std::find(running_.begin(), running_.end(), run); at != running_.end())
      running_.erase(at);
    erase_row(rows::active(state_.workflow_id, run.first, run.second));
  }
  count_end(run, summary);
  summaries_[run] = std::move(summary);
  touch();
}

void run_table::set_aside(run_ref run, run_summary summary) {
  limits_.set_aside(run, summary);
  summaries_[run] = std::move(summary);
}

void run_table::count_end(run_ref run, run_summary& summary) {
  summary.has_project_term = !indexed_project(state_.workflow_id).empty();
  own_.blocking_failures += blocks(state_, summary) ? 1 : 0;
  index(run, summary);
  ended_.push_back(run);
  // A failed experiment must not raise the alerts of production.
  if (!state_.trial && !summary.is_imported && model::environment_of(state_.workflow_id).empty())
    out_.statuses.runs_ended.push_back(summary.status);
}

void run_table::index(run_ref run, const run_summary& summary) {
  index_run(state_.workflow_id, own_, run.first, run.second, summary, out_.rows);
}

void run_table::set_unsearchable(std::int64_t last) {
  index_unsearchable_runs(state_.workflow_id, own_, last, out_.rows);
  mark_changed();
}

/// Clears all failures without rewriting their rows: a summary with an older count blocks no more.
void run_table::clear_all_failures() {
  ++own_.clearings;
  own_.blocking_failures = 0;
  touch();
}

void run_table::clear_failure(run_ref run, run_summary summary) {
  invariant(blocks(state_, summary), "a failure is cleared once");
  summary.unblocked = true;
  own_.blocking_failures = std::max<std::int64_t>(0, state_.blocking_failures - 1);
  summaries_[run] = std::move(summary);
  touch();
}

void run_table::erase(run_ref run, const run_summary& summary) {
  invariant(is_terminal(summary.status), "only ended runs expire");
  if (blocks(state_, summary) && state_.blocking_failures > 0)
    --own_.blocking_failures;
  erase_row(rows::summary(state_.workflow_id, run.first, run.second));
  unindex_run(state_.workflow_id, run.first, run.second, summary, out_.rows);
  erase_row(rows::request(state_.workflow_id, summary.uuid));
}

result<std::optional<run_summary>> run_table::summary_of(run_ref run) const {
  if (auto changed = summaries_.find(run); changed != summaries_.end())
    return std::optional{changed->second};
  if (auto cached = cached_.find(run); cached != cached_.end())
    return std::optional{cached->second};
  return read_row<run_summary>(rows::summary(state_.workflow_id, run.first, run.second));
}

result<std::optional<run_ref>> run_table::latest_run(std::int64_t instance) const {
  auto [from, to] = rows::range_of_prefix(rows::runs_prefix('S', state_.workflow_id, instance));
  std::optional<run_ref> found;
  auto ok = ctx_.rows->scan_back(from, to, [&](std::string_view key, std::string_view) {
    if (auto parts = rows::parse_run_key(key))
      found = run_ref{parts->instance_id, parts->run_id};
    return false;
  });
  TUTTI_TRY(ok);
  return found;
}

result<std::optional<rows::run_reference>> run_table::request_of(const std::string& uuid) const {
  return read_row<rows::run_reference>(rows::request(state_.workflow_id, uuid));
}

/// All runs of an instance, the oldest first. Each counts as one item of the budget.
result<instance_runs> run_table::of_instance(slice_budget& budget, std::int64_t instance) const {
  instance_runs out;
  budget.spend(0);
  for (run_ref run{instance, 1};; ++run.second) {
    auto summary = TUTTI_TRY(summary_of(run));
    if (!summary)
      return out;
    if (run.second > 1)
      budget.spend(0);
    out.emplace_back(run, std::move(*summary));
  }
}

/// The latest run of the instance. Rejects the request, and returns nothing, if there is none or if
/// `run` names another. A `run` of 0 means the latest.
result<std::optional<run_ref>> run_table::action_target(std::int64_t instance, std::int64_t run) {
  auto name = "[" + state_.workflow_id + "][" + std::to_string(instance) + "]";
  auto latest = latest_run(instance);
  TUTTI_TRY(latest);
  std::optional<error> why;
  if (!*latest)
    why = run_not_found(state_.workflow_id, instance, 0,
                        "Workflow instance " + name + " has not been created yet");
  else if (run != 0 && run != (*latest)->second)
    why
      = with_reason({ec::bad_request, "Cannot take the action on run [" + std::to_string(run)
                                        + "] of workflow instance " + name + ": the latest run is ["
                                        + std::to_string((*latest)->second) + "]"},
                    error_reason::invalid_state);
  if (!why)
    return latest;
  out_.refusal = std::move(why);
  return std::optional<run_ref>{};
}

status run_table::save() {
  constexpr std::size_t cached_max = 256;
  if (queue_failure_)
    return *queue_failure_;
  TUTTI_TRY(limits_.save());
  while (!summaries_.empty()) {
    auto entry = summaries_.extract(summaries_.begin());
    const auto& summary = entry.mapped();
    write_row(rows::summary(state_.workflow_id, entry.key().first, entry.key().second), summary);
    cached_.erase(entry.key());
    // Running runs stay cached, because their summaries are needed again when they end.
    if (!is_terminal(summary.status) && !summary.queued && cached_.size() < cached_max)
      cached_.insert(std::move(entry));
  }
  return unit{};
}

} // namespace tutti::engine
