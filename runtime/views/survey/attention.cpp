#include "runtime/base/wait_reasons.hpp"
#include "runtime/cron/due.hpp"
#include "runtime/engine/entities/breakpoint/state.hpp"
#include "runtime/engine/state/retention_policy.hpp"
#include "runtime/model/calendars/workflow_calendar.hpp"
#include "runtime/views/attention/failed_workflows.hpp"
#include "runtime/views/attention/other_problems.hpp"
#include "runtime/views/attention/push_errors.hpp"
#include "runtime/views/attention/schedules_ahead.hpp"
#include "runtime/views/lists/key_cursor.hpp"
#include "runtime/views/off.hpp"
#include "runtime/views/survey/approvals.hpp"
#include "runtime/views/survey/explain.hpp"
#include "runtime/views/survey/forecast.hpp"
#include "runtime/views/survey/key_problems.hpp"
#include "runtime/views/survey/reader.hpp"

#include <algorithm>
#include <set>

/// Builds the list of problems that need a person: failed, late, stalled and paused workflows, open
/// approvals, and more. Each check scans one index and adds elements of its *kind* to an
/// `attention_list`. A workflow has at most one element of each kind, so the first one added wins.
/// `attention` returns a summary with limits on what it reads, and `attention_page` continues
/// through the workflows by ID.
///
/// A *facet* is an index of the workflows that have some property, such as being paused. To
/// *inspect* a run is to read its steps with `explain_run`, which is expensive. A *stall* is a wait
/// that nobody intended, such as for a missing worker, and is reported from its `due` time on.
namespace tutti::engine::views::survey {

namespace {

/// A queued run is late only after this time, and a slow run gets it as a margin.
constexpr std::int64_t patience_ms = 60'000;
/// The summary inspects at most this many runs: the overdue ones first, then the oldest.
constexpr std::size_t inspected_max = 100;
constexpr std::size_t inspected_per_page_max = 250;
constexpr std::size_t inspected_per_workflow_max = 5;

class attention_checks {
public:
  /// @param start absent for the summary; else the workflow ID at which the page starts
  attention_checks(const shard_reader& from, const query& asked, std::optional<std::string> start)
    : list_(from, asked, std::move(start)) {}

  json_result make(json::array platform) {
    // The page of a workflow relies on these being first.
    add_push_errors(list_, platform);
    add_cluster_pause(list_);
    add_platform_problems(list_, platform);
    add_failed_workflows(list_);
    for (const auto* result : {"failure", "success"})
      each_workflow(rows::facet_prefix(facet::failed_hook, result),
                    [&](auto& x, auto& at) { add_failed_hook(x, at); });
    add_source_problems(list_);
    each_workflow(
      rows::facet_prefix(facet::calendar), [&](auto& x, auto&) { add_expiring_calendar(x); },
      visits_max);
    add_late_signals(list_);
    add_sink_problems(list_);
    add_schedules_ahead(list_);
    add_unfinished();
    add_approvals();
    each_workflow(
      rows::facet_prefix(facet::expected), [&](auto& x, auto&) { add_missed(x); }, visits_max);
    // Table "b" has the attempts that are paused at a breakpoint.
    each_workflow("b", [&](auto& x, auto& at) { add_held(x, at); });
    each_workflow(rows::facet_prefix(facet::paused), [&](auto& x, auto&) { add_paused(x); });
    each_workflow(rows::facet_prefix(facet::dropped_signals),
                  [&](auto& x, auto&) { add_dropped_signals(x); });
    each_workflow(rows::facet_prefix(facet::key_problems),
                  [&](auto& x, auto&) { add_key_problems(x); });
    each_workflow(rows::facet_prefix(facet::retention_grace),
                  [&](auto& x, auto&) { add_retention_grace(x); });
    // A workflow of an older release enters the index only with its next change. One that the
    // request names is therefore looked up in the table of all workflows (W).
    each_workflow(asked_.filter.workflow.empty() ? rows::facet_prefix(facet::idle_triggers) : "W",
                  [&](auto& x, auto&) { add_disabled(x); });
    return list_.finish();
  }

private:
  using visitor = std::function<void(const workflow_state&, const merged_scan::item&)>;

  /// Visits the first `per_workflow` rows of each matching workflow in an index.
  void each_workflow(const std::string& prefix, const visitor& visit,
                     std::size_t rows_max = attention_rows_max, std::size_t per_workflow = 1) {
    auto scan = list_.open_scan();
    // The other indexes are in the workflow's shard, but a paused attempt is in that of its step.
    if (prefix == "b")
      scan.add_names(prefix, scope_of_steps(read_, asked_.filter), list_.start());
    else
      scan.add_workflows(prefix, asked_.filter, list_.start());
    std::map<std::string, std::size_t> seen;
    list_.each_row(scan, rows_max, [&](const merged_scan::item& at) {
      const auto id = at.id();
      const auto state = read_.is_watched(id, asked_.filter) ? read_.workflow(id) : std::nullopt;
      if (state)
        visit(*state, at);
      if (!state || ++seen[id] >= per_workflow)
        scan.skip_id(at);
      return state.has_value();
    });
  }

  /// Reports a hook that has failed, because nobody may have been notified. As for a failed run,
  /// the element ends when the run is acknowledged, unblocked or restarted. It also ends with the
  /// requested period, unless it is the last result of an active workflow.
  void add_failed_hook(const workflow_state& state, const merged_scan::item& at) {
    const auto& id = state.workflow_id;
    const auto last = read_.take(model::decode<rows::run_reference>(at.value));
    const auto run = last ? read_.run({id, last->instance_id, last->run_id}) : std::nullopt;
    if (!run || !run->summary.hooks_failed || run->summary.unblocked || run->summary.acknowledgement
        || (run->summary.end_time < asked_.since
            && (state.active_version == 0 || state.last_ended_instance != last->instance_id))
        || read_.was_restarted(run->name))
      return;
    auto* out = list_.add("hook_failed", id, run->summary.end_time);
    if (!out)
      return;
    fill(out, brief_json(*run));
    const auto hooks = explain_run(read_, *run).failed_hooks;
    if (hooks.empty())
      return;
    fill(out, {{"step_id", text(hooks.front().step_id)},
               {"message", text("The hook failed, so nobody may have been notified: "
                                + hooks.front().message)},
               {"failed_hooks", to_json(hooks)},
               {"count", hooks.size()},
               {"command", text("tutti why " + id + "/" + std::to_string(last->instance_id))}});
  }

  bool is_overdue(const run_summary& x) const { return x.due_time != 0 && x.due_time < asked_.now; }

  /// The candidates for inspection, the overdue ones first: the oldest runs of each workflow, and
  /// the heads of queues that have waited too long.
  std::vector<known_run> unfinished_runs() {
    std::vector<known_run> out;
    const auto running = [&](const workflow_state& x, const merged_scan::item& at) {
      list_.count_runs(x);
      // Beyond the limit, a run is not going to be inspected, so only a deadline could show a
      // problem.
      if (out.size() < visits_max || x.snapshot.properties.due)
        if (auto run = read_.run_at(at.key))
          out.push_back(std::move(*run));
    };
    const auto queued = [&](const workflow_state& x, const merged_scan::item& at) {
      list_.count_runs(x);
      auto run = read_.run_at(at.key);
      if (run
          && (is_overdue(run->summary)
              || (!x.paused && asked_.now - planned_start(run->summary) > patience_ms)))
        out.push_back(std::move(*run));
    };
    const auto rows_max = list_.is_page() ? inspected_per_page_max : attention_rows_max;
    // Table "A" has the active runs, and "Q" the queued ones.
    each_workflow("A", running, rows_max, inspected_per_workflow_max);
    each_workflow("Q", queued, rows_max);
    std::erase_if(out, [this](const known_run& x) { return !list_.covers(x.name.workflow_id); });
    std::ranges::sort(out, {}, [&](const known_run& x) {
      return std::pair{!is_overdue(x.summary), x.summary.create_time};
    });
    return out;
  }

  /// Since when a run is late; 0 = it is not. A run without a deadline is late once it has taken
  /// twice its usual time, unless it waits for a person. @pre a queued run has waited too long
  time_ms late_since(const explained_run& explained) const {
    const auto& run = explained.run.summary;
    if (is_overdue(run))
      return run.due_time;
    if (run.queued)
      return planned_start(run);
    if (!explained.activity)
      return 0;
    const auto usual = explained.activity->usual_ms;
    const auto start = explained.start_time();
    const auto slow = usual != 0 && start != 0 && asked_.now > start + 2 * usual + patience_ms;
    const auto waits_for = explained.activity->waits_for;
    const auto awaits_person = waits_for == "breakpoint" || waits_for == wait_reason::approval;
    return slow && run.due_time == 0 && !awaits_person ? start + usual : 0;
  }

  void add_late(const explained_run& explained) {
    if (const auto since = late_since(explained); since != 0)
      fill(list_.add("late", explained.run.name.workflow_id, since), to_json(explained));
  }

  /// An unfinished run that has failed steps or iterations.
  void add_failing(const explained_run& explained) {
    const auto failed = explained.activity ? explained.activity->progress.failed : 0;
    if (auto* out = failed > 0 ? list_.add("failing", explained.run.name.workflow_id, 0)
                               : nullptr) {
      fill(out, to_json(explained));
      (*out)["count"] = failed;
    }
  }

  void add_unfinished() {
    const auto all = unfinished_runs();
    const auto inspected = list_.is_page() ? all.size() : std::min(all.size(), inspected_max);
    if (inspected < all.size())
      list_.mark_incomplete();
    std::vector<explained_run> explained;
    explained.reserve(inspected);
    for (const auto& run : std::span{all}.first(inspected))
      add_failing(explained.emplace_back(explain_run(read_, run)));
    for (const auto reason : recorded_stall_reasons())
      add_recorded_stalls(reason);
    for (const auto& one : explained)
      if (one.cause && one.cause->stalled)
        fill(add_stall(one.run.name.workflow_id, *one.cause->stalled), to_json(one));
    for (const auto& one : explained)
      add_late(one);
    for (const auto& run : std::span{all}.subspan(inspected))
      add_late({.run = run});
    for (const auto& one : explained)
      add_forecast(one);
  }

  /// Adds an element for a stall that is due, and returns it; else null. Missing workers and an
  /// unreachable blob store have kinds of their own.
  json::object* add_stall(const std::string& id, const stall& wait) {
    const auto* kind = wait.reason == wait_reason::worker_unassigned ? "no_worker"
                       : wait.reason == wait_reason::blob_store      ? "results_waiting"
                                                                     : "stalled";
    return wait.due <= asked_.now ? list_.add(kind, id, wait.since) : nullptr;
  }

  /// Reports the stalls that steps have recorded in an index, so that their runs need no
  /// inspection. Reads one row for each workflow and shard, however many steps wait.
  void add_recorded_stalls(std::string_view reason) {
    auto scan = list_.open_scan();
    scan.add_names(stall_prefix(reason), scope_of_steps(read_, asked_.filter), list_.start());
    list_.each_row(scan, attention_rows_max, [&](const merged_scan::item& at) {
      scan.skip_id(at);
      const auto row = read_.take(model::decode<stall_row>(at.value));
      if (!row || row->wait.due > asked_.now || !read_.is_watched(at.id(), asked_.filter))
        return false;
      if (auto* out = add_stall(at.id(), row->wait))
        explain_stall(*out, *row);
      return true;
    });
  }

  /// Describes a recorded stall. `step` is the one that waits, and `root` the top-level step above
  /// it. The run's explanation may be about another step, and is then replaced by that of `step`.
  void explain_stall(json::object& out, const stall_row& row) {
    const auto& [wait, step, root] = row;
    if (const auto run = read_.run({root.workflow_id, root.instance_id, root.run_id})) {
      const auto explained = explain_run(read_, *run);
      fill(&out, to_json(explained));
      if (step == root && explained.cause && explained.cause->step_id == step.step_id)
        return;
    }
    for (const auto* name : {"summary", "action", "step_type", "signal", "position", "ahead"})
      out.erase(name);
    out["step_id"] = text(root.step_id);
    out["command"] = text("tutti why " + root.workflow_id + "/" + std::to_string(root.instance_id));
    const auto found = read_.take(
      why(read_.from, {step.workflow_id, step.instance_id, step.run_id}, step.step_id));
    if (!found || found->reasons.empty())
      return;
    const auto& reason = found->reasons.front().reason;
    out["waits_for"] = text(reason.waits_for);
    add_code(out, reason.code);
    out["message"] = text(step == root ? reason.message
                                       : "step [" + step.step_id + "]: " + reason.message);
  }

  /// Reports a run that is not late yet, but is forecast to miss its deadline.
  void add_forecast(const explained_run& explained) {
    const auto& run = explained.run;
    const auto& id = run.name.workflow_id;
    const auto due_time = run.summary.due_time;
    if (due_time == 0 || list_.has("late", id))
      return;
    const auto forecast = forecaster{read_, id, asked_.now}.of(run);
    if (!forecast || !misses(*forecast, due_time))
      return;
    auto* out = list_.add("late", id, 0);
    fill(out, to_json(explained));
    fill(out, {{"forecast_time", forecast->end_time},
               {"message", text(lateness_text(read_, id, due_time, forecast->end_time, asked_.now)
                                + ": " + forecast->cause)}});
  }

  /// Reports a workflow with signal triggers that has had no run for its last deadline.
  void add_missed(const workflow_state& state) {
    const auto& properties = state.snapshot.properties;
    const auto* entry = read_.entry(state.workflow_id);
    const auto definition = entry && !entry->calendar_digest.empty() ? read_.definition(state)
                                                                     : std::nullopt;
    const auto due = cron::parse_due(properties.due.value_or(""), {},
                                     definition ? model::working_days_of(*definition) : nullptr);
    if (!due || !state.signal_triggers)
      return;
    const auto deadline = due->previous(asked_.now);
    const auto last = read_.last_runs(state.workflow_id, 1);
    // A run counts if it was created after the deadline before. A new workflow has missed nothing.
    if (last.empty() ? state.activate_time > deadline
                     : last.front().summary.create_time >= due->previous(deadline - 1))
      return;
    fill(list_.add("late", state.workflow_id, deadline),
         {{"due_time", deadline},
          {"waits_for", "signal"},
          {"reason", text(wait_reason::signal)},
          {"fields", json::object{}},
          {"message", text("it was due at " + *properties.due + ", and no signal has started it")},
          {"command", text("tutti signal lineage workflow:" + state.workflow_id)}});
  }

  /// Reports a calendar that is about to run out. Only the first of the workflows with the same
  /// owner and calendar is listed.
  void add_expiring_calendar(const workflow_state& state) {
    const auto* entry = read_.entry(state.workflow_id);
    if (!entry || !calendars_.emplace(entry->owner, entry->calendar_digest).second)
      return;
    if (const auto definition = read_.definition(state); definition && definition->calendar)
      if (const auto warning = definition->calendar->expiry_warning(asked_.now))
        fill(list_.add("calendar", state.workflow_id, 0), {{"message", text(*warning)}});
  }

  /// Reports an attempt at a breakpoint. One in a loop is shown under the top-level run.
  void add_held(const workflow_state& state, const merged_scan::item& at) {
    const auto& id = state.workflow_id;
    const auto x = read_.take(model::decode<model::paused_step_attempt>(at.value));
    auto* out = x ? list_.add("breakpoint", id, x->create_time) : nullptr;
    if (!out)
      return;
    run_name run{x->workflow_id, x->workflow_instance_id, x->workflow_run_id};
    reasons::offer_resume(*out,
                          step_entity(run.workflow_id, run.instance_id, run.run_id, x->step_id),
                          x->step_attempt_id);
    auto message = "paused at a breakpoint, attempt " + std::to_string(x->step_attempt_id);
    if (is_inline(run.workflow_id))
      if (const auto view = read_.take(read_run(read_.from, run))) {
        message += " in iteration " + std::to_string(run.instance_id);
        for (const auto& above : view->run->initiator().ancestors)
          if (above.workflow_id == id)
            run = {id, above.instance_id, above.run_id};
      }
    fill(out, reasons::run_json(run));
    fill(out, {{"step_id", text(x->step_id)}, {"message", text(message)}});
    const auto all = read_.row<breakpoints_state>(workflow_entity(id), rows::breakpoints(id));
    if (const auto* set = all ? find_breakpoint(*all, x->step_id) : nullptr)
      (*out)["by"] = text(set->created_by.name);
  }

  /// Shows the oldest open approval of each workflow.
  void add_approvals() {
    std::map<std::string, std::pair<open_approval, std::int64_t>> found;
    const auto count_one = [&](const open_approval& approval) {
      auto& [oldest, count] = found[approval.root_workflow_id];
      if (++count == 1 || approval.create_time < oldest.create_time)
        oldest = approval;
      return true;
    };
    // The index is not by root workflow, so each page reads all of it.
    auto rest = asked_;
    for (std::size_t count = 0; count == 0 || (!rest.cursor.empty() && count < attention_rows_max);
         count += visits_max)
      rest.cursor = each_open_approval(read_, rest, count_one).value_or("");
    if (!rest.cursor.empty())
      list_.mark_incomplete();
    for (const auto& [id, entry] : found) {
      const auto& oldest = entry.first;
      fill(list_.add("approval", id, oldest.create_time),
           {{"workflow_instance_id", oldest.root_instance_id},
            {"step_id", text(oldest.step.step_id)},
            {"count", entry.second},
            {"message", text(approval_text(oldest))},
            {"command", text(approve_command(oldest.step))}});
    }
  }

  void add_paused(const workflow_state& state) {
    const auto& id = state.workflow_id;
    auto* out = state.paused ? list_.add("paused", id, state.pause_time) : nullptr;
    if (!out)
      return;
    if (!state.paused_by.empty())
      (*out)["by"] = text(state.paused_by);
    (*out)["count"] = state.queued_count;
    const auto is_holding = state.holds && state.holds->is_holding();
    (*out)["message"]
      = text(reasons::number(state.queued_count, "run is waiting", "runs are waiting")
             + " in its queue" + (is_holding ? ", and its triggers are holding more" : ""));
    reasons::offer_resume(*out, id);
  }

  void add_disabled(const workflow_state& state) {
    const auto definition = may_be_off(state) ? read_.definition(state) : std::nullopt;
    if (definition && has_idle_triggers(state, *definition))
      fill(list_.add("disabled", state.workflow_id, 0), off_json(state, *definition));
  }

  void add_dropped_signals(const workflow_state& state) {
    const auto& drops = state.drops;
    if (!drops || drops->last_time + signal_drops_shown_ms <= asked_.now)
      return;
    const auto& id = state.workflow_id;
    const auto& latest = drops->latest;
    auto* out = list_.add("dropped_signal", id, drops->first_time);
    fill(out, {{"count", drops->count},
               {"message", text(latest.message)},
               {"command", text("tutti why " + id)}});
    if (latest.step_id.empty())
      return;
    fill(out, reasons::run_json({id, latest.instance_id, latest.run_id}));
    fill(out, {{"step_id", text(latest.step_id)}});
  }

  /// Reports keys whose events started no run, and gaps, unless they are old or acknowledged.
  void add_key_problems(const workflow_state& state) {
    const auto& id = state.workflow_id;
    const auto& keys = state.keys;
    const auto seen_until = std::max(keys.acknowledged_time, asked_.now - key_problems_shown_ms);
    if (keys.missed_count > 0 && keys.missed_time > seen_until)
      fill(list_.add("missed_key", id, keys.missed_time),
           {{"count", keys.missed_count},
            {"message", text(reasons::number(keys.missed_count, "key has", "keys have")
                             + " events that started no run")},
            {"command", text("tutti why " + id)}});
    if (!keys.gaps.empty() && keys.gaps.back().found_time > seen_until)
      fill(list_.add("gap", id, keys.gaps.back().found_time),
           {{"count", keys.gaps.size()},
            {"message", text(reasons::gap_text(keys.gaps.back()))},
            {"command", text(reasons::gap_command(id, keys.gaps.back()))}});
  }

  void add_retention_grace(const workflow_state& state) {
    const auto& grace = state.retention.grace;
    if (!grace || grace->instances == 0 || grace->until <= asked_.now)
      return;
    fill(list_.add("retention", state.workflow_id, grace->change_time),
         {{"count", grace->instances},
          {"by", text(grace->author)},
          {"due_time", grace->until},
          {"message",
           text(retention_warning(
             {.instances = grace->instances, .effective_time = grace->until, .undo = grace->undo},
             asked_.now))}});
  }

  attention_list list_;
  reader& read_ = list_.read;
  const query& asked_ = list_.request;
  std::set<std::pair<std::string, std::string>> calendars_; ///< owners and digests
};

} // namespace

json_result attention(const shard_reader& from, const query& asked, const json::array& platform) {
  return attention_checks{from, asked, std::nullopt}.make(platform);
}

json_result attention_page(const shard_reader& from, const query& request,
                           const json::array& platform) {
  const auto cursor = TUTTI_TRY(decode_key_cursor(request.cursor));
  return attention_checks{from, request, cursor[0]}.make(platform);
}

} // namespace tutti::engine::views::survey
