#include "runtime/engine/rows/stored_rows.hpp"
#include "tools/sim/features/feature.hpp"

#include <algorithm>
#include <memory>

namespace tutti::sim {

namespace {

constexpr auto nesting_workflow = "nested-rules";
constexpr auto nested_review = "nested-rules-review";

/// Trigger rules around subworkflows and loops, with rejections and restarts.
///
/// - An `all_done` step never runs after a subworkflow that has finished without its approval, also
///   through a loop. It does run once all approvals are granted.
/// - A rule passes a subworkflow that never started only if it has no approval at any depth. A loop
///   never skips one that has.
/// - A parent does not read the default output of a failed step.
/// - After its setup has run again, a loop succeeds only if all its iterations have run again.
///
/// `forgotten-rejections` hides from the engine that a subworkflow lacks its approval.
class nested_rules_feature final : public feature {
public:
  explicit nested_rules_feature(feature_context context) : feature(std::move(context)) {
    // The output of `gate` does not exist, so the subworkflow fails even after an approval.
    push_jobs(nested_review,
              R"(jobs: [job: {id: gate, approval: {prompt: Ship}, transition: [ship]},
      job: {id: ship, type: noop, params: {got: '${missing@gate}'}}])");
    push_jobs("nested-rules-load", R"(result_from: leaves, jobs: [
      job: {id: load, type: shell, command: work, retry: {errors: 0, platform: 0},
            params: {rows: 0}, transition: [tidy]},
      job: {id: tidy, type: noop, trigger_rule: all_done}])");
    push_jobs("nested-rules-middle", "jobs: [subworkflow: {id: nested-rules-review}]");
    push_jobs(nesting_workflow, R"~(jobs: [
      job: {id: first, type: noop, transition: [broken]},
      job: {id: broken, type: noop, params: {got: '${missing@first}'}, transition: [gated, plain]},
      subworkflow: {id: gated, workflow_id: nested-rules-middle, transition: [after_gated]},
      job: {id: after_gated, type: noop, trigger_rule: all_done},
      subworkflow: {id: plain, workflow_id: nested-rules-load, transition: [after_plain]},
      job: {id: after_plain, type: noop, trigger_rule: all_done},
      foreach: {id: skipping, loop_params: {i: [1, 2]}, max_failures: all, jobs: [
        job: {id: before, type: noop, transition: [skipped]},
        subworkflow: {id: skipped, workflow_id: nested-rules-review, trigger_rule: all_skipped}]},
      subworkflow: {id: call, workflow_id: nested-rules-review, transition: [after_call]},
      job: {id: after_call, type: noop, trigger_rule: all_done},
      foreach: {id: each, loop_params: {i: [1, 2]}, max_failures: all, transition: [after_each],
                jobs: [subworkflow: {id: inner, workflow_id: nested-rules-review}]},
      job: {id: after_each, type: noop, trigger_rule: all_done},
      subworkflow: {id: source, workflow_id: nested-rules-load, transition: [read]},
      job: {id: read, type: noop,
            params: {'!got<long>': "params.getFromSubworkflow('source', 'load', 'rows')"}},
      job: {id: up, type: noop, lifecycle: setup, transition: [scoped, down]},
      foreach: {id: scoped, loop_params: {i: [1, 2]}, transition: [down],
                jobs: [job: {id: nap, type: sleep, sleep_seconds: 2}]},
      job: {id: down, type: noop, lifecycle: teardown}])~");
    enqueue_start(nesting_workflow);
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (!row || !key.starts_with(engine::rows::workflow_prefix('s', nesting_workflow)))
      return;
    if (auto attempt = model::decode<engine::step_state>(*row); attempt && attempt->child) {
      attempt->child->lacks_approval = false;
      attempt->child->has_all_approvals = true;
      row = model::encode(*attempt);
    }
  }

  void check() override {
    for (const auto& run : runs(nesting_workflow)) {
      if (const auto call = attempts(step_of(run.id, "call")); !call.empty())
        check_approvals(step_of(run.id, "after_call"), {call.back()});
      if (const auto each = attempts(step_of(run.id, "each")); !each.empty() && each.back().loop)
        check_approvals(step_of(run.id, "after_each"),
                        in_iterations(*each.back().loop, "inner", 1));
      check_unreached(run.id);
      check_output(run.id);
      check_scope(run.id);
    }
  }

private:
  void push_jobs(const std::string& id, const std::string& keys) {
    enqueue_push("tutti: 2\nworkflow: {id: " + id + ", owner: sim, run_strategy: parallel, " + keys
                 + "}");
  }

  bool is_complete() const override { return restarts_left_ == 0 && is_idle(nesting_workflow); }

  void act() override {
    for (const auto& run : runs(nested_review))
      if (!is_terminal(run.summary.status) && dice(3) == 0)
        send(step_of(run.id, "gate"),
             engine::make_message(engine::answer_approval{
               .attempt = 1, .approved = dice(2) == 0, .caller = "approver"}));
    const auto all = runs(nesting_workflow);
    if (restarts_left_ == 0 || all.empty() || !is_idle(nesting_workflow) || dice(3) != 0)
      return;
    --restarts_left_;
    const auto loop = latest(all.back().id, "scoped").loop;
    if (loop && dice(3) == 0)
      restart(engine::instance_entity(loop->inline_id, 1 + dice(2), loop->inline_run), "nap");
    else
      restart(all.back().id);
  }

  /// The last attempt in this run or an earlier one from `first_run` on; attempt 0 if there is
  /// none.
  engine::step_state latest(engine::entity_id run, const std::string& id,
                            std::int64_t first_run = 1) const {
    for (; run.run_id >= first_run; --run.run_id)
      if (const auto all = attempts(step_of(run, id)); !all.empty())
        return all.back();
    return {};
  }

  engine::step_state in_child(const engine::child_state& child, const std::string& id) const {
    return latest(engine::instance_entity(child.workflow_id, child.instance_id, child.run_id), id);
  }

  std::vector<engine::step_state> in_iterations(const engine::foreach_state& loop,
                                                const std::string& id,
                                                std::int64_t first_run) const {
    const auto run_id = std::max(loop.inline_run, loop.last_run);
    return {latest(engine::instance_entity(loop.inline_id, 1, run_id), id, first_run),
            latest(engine::instance_entity(loop.inline_id, 2, run_id), id, first_run)};
  }

  static bool has_succeeded(const engine::step_state& attempt) {
    return attempt.state.status == model::step_status::succeeded;
  }

  void check_approvals(const engine::entity_id& step,
                       const std::vector<engine::step_state>& callers) const {
    std::size_t granted = 0;
    std::size_t missing = 0;
    // Other clients may skip a caller in an iteration, or stop it before it has a subworkflow.
    for (const auto& caller : callers)
      if (caller.child && caller.child->ended && !model::is_complete(caller.state.status))
        ++(has_succeeded(in_child(*caller.child, "gate")) ? granted : missing);
    const auto has_started = !attempts(step).empty();
    count(missing > 0 ? "blocked steps" : "released steps");
    if (missing > 0 && has_started)
      violation(to_string(step) + " has run past a missing approval");
    if (granted == callers.size() && !has_started)
      violation(to_string(step) + " has not run although all approvals were granted");
  }

  void check_unreached(const engine::entity_id& run) const {
    count("unreached subworkflows");
    if (!attempts(step_of(run, "after_gated")).empty())
      violation(to_string(run) + " has run past an approval that was never requested");
    if (!has_succeeded(latest(run, "after_plain")))
      violation(to_string(run) + " has stopped at a subworkflow without an approval");
    if (const auto loop = latest(run, "skipping").loop)
      for (const auto& caller : in_iterations(*loop, "skipped", 1))
        if (caller.state.status == model::step_status::unsatisfied)
          violation(to_string(run) + " has skipped an approval in a loop");
  }

  void check_output(const engine::entity_id& run) const {
    const auto child = latest(run, "source").child;
    if (!child || has_succeeded(in_child(*child, "load")))
      return;
    count("failed sources");
    if (has_succeeded(latest(run, "read", run.run_id)))
      violation(to_string(run) + " has read the output of a failed step");
  }

  void check_scope(const engine::entity_id& run) const {
    const auto all = attempts(step_of(run, "scoped"));
    if (run.run_id == 1 || attempts(step_of(run, "up")).empty() || all.empty()
        || !has_succeeded(all.back()) || !all.front().loop)
      return;
    count("repeated setups");
    for (const auto& nap :
         in_iterations(all.back().loop.value(), "nap", all.front().loop->inline_run))
      if (nap.attempt == 0)
        violation(to_string(run) + " has kept an iteration from before its setup");
  }

  int restarts_left_ = 3;
};

} // namespace

std::unique_ptr<feature> make_nested_rules(feature_context context) {
  return std::make_unique<nested_rules_feature>(std::move(context));
}

} // namespace tutti::sim
