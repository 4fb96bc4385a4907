#include "runtime/plans/step_effects.hpp"

#include "runtime/engine/definition/nested_approvals.hpp"
#include "runtime/engine/entities/run/progress.hpp"
#include "runtime/engine/rules/graph/evaluation.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/restart/rule.hpp"
#include "runtime/engine/state/resets.hpp"
#include "runtime/model/rules/settings.hpp"
#include "runtime/model/step_types/python/driver.hpp"
#include "runtime/views/summary/generated.hpp"

#include <fmt/format.h>

#include <algorithm>

// Predicts which steps of a run will run, be kept, be skipped or be stopped after an action. This
// is the one part of a plan that the engine cannot compute, because it starts steps only as their
// parents finish.
//
// The steps are visited parents first, on the assumption that all planned work succeeds. Each
// leaves a forecast for its successors: whether it blocks them, and whether it is selected
// certainly, maybe or not at all. A step behind a condition that cannot be evaluated yet is marked
// as conditional. With trigger rules there are two evaluations, one of the existing results and one
// with the expected results, and `rules_for` picks the one that is certain.
//
// A *pending* step has yet to complete in this run. A step is *selected* if a transition whose
// condition holds leads to it. A step that is not `in_dag` is carried over from an earlier run, and
// a *dormant* one is incomplete but does not run again. Steps are addressed by their position `at`.
namespace tutti::engine {

namespace {

using model::step_status;

/// Whether the transitions lead to a step. Ordered, so that `std::max` is "or".
enum class selection_forecast : std::uint8_t {
  no,
  maybe,
  yes,
};

/// What a step means for its successors.
struct successor_forecast {
  bool is_pending = false; ///< it has yet to complete in this run
  bool blocks = false;     ///< it will not complete
  selection_forecast selected = selection_forecast::no;
};

class effect_planner {
public:
  effect_planner(const instance_memory& run, const std::vector<carried_step>& earlier,
                 const run_change& change, const surroundings& around)
    : run_(run),
      earlier_(earlier),
      change_(change),
      around_(around),
      steps_(run.run->workflow->workflow.steps),
      graph_(run.run->workflow->dag),
      forecasts_(steps_.size()),
      planned_(steps_.size()) {
    const auto named = run.run->workflow->position(change.step_id);
    stops_all_ = change.stops_run || run.state.ending.has_value()
                 || (change.kills && has_mode(named, model::failure_mode::fail_immediately));
  }

  /// Prepares `rules_` and `expected_`. Only a run with trigger rules needs them.
  status evaluate_rules(const approval_finder& has_approval) {
    auto briefs = current_briefs(run_);
    // The named step counts as running, so that its old result no longer decides its successors.
    if (const auto named = run_.run->workflow->position(change_.step_id);
        named != compiled_workflow::npos && run_.state.launched)
      briefs[named] = {.status = step_status::running};
    auto lookups = run_.state.lookups.value_or(approval_lookups{});
    // The rules may need to know whether a subworkflow has an approval. Each answer can raise
    // further questions, so the evaluation repeats until it has none. The sets count from 1.
    while (!rules_.emplace(*run_.run, briefs, lookups).needed_lookups().empty())
      for (const auto at : rules_->needed_lookups()) {
        const auto found = TUTTI_TRY(has_approval(at));
        (found ? lookups.with_approval : lookups.without_approval)
          .add(static_cast<std::int64_t>(at) + 1);
      }
    expected_.emplace(*rules_);
    return unit{};
  }

  result<std::vector<planned_step>> plan(const step_describer& describe) {
    for (const auto at : parents_first(graph_)) {
      if (steps_[at].runs_on)
        continue;
      if (expected_)
        expected_->settle(at, run_.steps[at].dormant);
      auto& step = planned_[at];
      TUTTI_TRY(plan_step(at));
      TUTTI_TRY(describe(step));
      step.is_hidden = is_hidden(at);
      // A failure is not certain if the step may not run, and does not matter if it is ignored.
      if (step.effect != step_effect::none
          && (step.conditional || has_mode(at, model::failure_mode::ignore_failure)))
        step.will_fail = false;
      forecasts_[at].blocks = forecasts_[at].blocks || step.will_fail;
      if (auto outcome = expected_ ? expected_result(at) : std::nullopt)
        expected_->assume(at, std::move(*outcome));
    }
    std::vector<planned_step> out;
    for (std::size_t at = 0; at < steps_.size(); ++at)
      if (!steps_[at].runs_on)
        out.push_back(std::move(planned_[at]));
    return out;
  }

private:
  bool has_mode(std::size_t at, model::failure_mode mode) const {
    return at != compiled_workflow::npos && steps_[at].failure_mode == mode;
  }

  bool is_named(std::size_t at) const { return steps_[at].id == change_.step_id; }

  /// A generated step stays in the plan if the action is about it, or if the user's work is in it.
  bool is_hidden(std::size_t at) const {
    const auto& step = planned_[at];
    const auto has_work_below = steps_[at].steps || step.below
                                || model::step_types::python::is_driver(steps_[at]);
    return views::summaries::is_hidden_step(steps_[at], step.status) && !is_named(at)
           && !has_work_below && !step.will_fail && step.effect != step_effect::stop;
  }

  bool is_reset(std::size_t at) const {
    return !change_.resets.empty() && change_.resets[at].verdict == restart_verdict::run;
  }

  /// The status that the plan shows as the step's current one.
  step_status status_before(std::size_t at) const {
    if (run_.steps[at].started)
      return run_.steps[at].brief.status;
    // A step that an unfinished run has yet to start shows no status from earlier runs.
    if (run_.state.launched && run_.steps[at].in_dag && !run_.steps[at].dormant)
      return step_status::not_created;
    const auto* carried = find_in_view(earlier_, steps_[at].id);
    return carried ? carried->status : step_status::not_created;
  }

  void set(std::size_t at, step_effect what, std::string_view reason, std::string text) {
    planned_[at].effect = what;
    planned_[at].reason = reason;
    planned_[at].message = std::move(text);
  }

  status plan_step(std::size_t at) {
    const auto& progress = run_.steps[at];
    planned_[at].step_id = steps_[at].id;
    planned_[at].type = steps_[at].type;
    planned_[at].status = status_before(at);
    planned_[at].is_affected = !run_.state.launched || is_named(at) || is_reset(at)
                               || std::ranges::any_of(graph_.parents[at], [this](auto parent) {
                                    return planned_[parent].is_affected;
                                  });
    if (is_named(at) && run_.state.launched)
      plan_named(at);
    else if (progress.started && !progress.ended)
      plan_in_progress(at);
    else if (progress.started || !progress.in_dag || progress.dormant)
      plan_untouched(at);
    else
      return plan_pending(at);
    return unit{};
  }

  void plan_named(std::size_t at) {
    set(at, change_.effect, plan_reason::requested, "The action names it.");
    const auto is_ignored = change_.kills && has_mode(at, model::failure_mode::ignore_failure);
    forecasts_[at] = {.is_pending = true,
                      .blocks = change_.effect == step_effect::stop && !is_ignored,
                      .selected = selection_forecast::yes};
  }

  bool is_spared_teardown(std::size_t at) const {
    const auto& ending = run_.state.ending;
    return model::outlasts_stop(steps_[at]) && !(ending && ending->kind == stop_kind::kill)
           && !(change_.stops_run && change_.kills);
  }

  void plan_in_progress(std::size_t at) {
    if (stops_all_ && !is_spared_teardown(at))
      set(at, step_effect::stop, plan_reason::run_stopped, "Its run is stopped.");
    else
      set(at, step_effect::proceed, plan_reason::in_progress, "It is in progress.");
    forecasts_[at]
      = {.is_pending = true, .blocks = stops_all_, .selected = selection_forecast::yes};
  }

  /// Plans a step that has ended, is carried over or is dormant. The action does not start it.
  void plan_untouched(std::size_t at) {
    const auto before = planned_[at].status;
    const auto decision = change_.decisions.empty() ? decision_to_keep(before, rules_.has_value())
                                                    : change_.decisions[at];
    set(at, decision.reason == plan_reason::complete ? step_effect::keep : step_effect::none,
        decision.reason, decision.message);
    const auto& progress = run_.steps[at];
    // A step that has only passed its parents' result on blocks if one of them does. Any other
    // blocks if it is incomplete and its successors look at it, which rules also do for a carried
    // step.
    forecasts_[at].blocks = progress.passed_through
                              ? blocker_of(at).has_value()
                              : (progress.in_dag || rules_) && !is_complete(before);
  }

  std::optional<std::size_t> blocker_of(std::size_t at) const {
    for (const auto parent : graph_.parents[at])
      if (forecasts_[parent].blocks)
        return parent;
    return std::nullopt;
  }

  /// Whether a parent that has yet to complete will select the step. An edge is only as certain as
  /// the parent's own selection and its condition, and the best edge counts.
  selection_forecast selection_by_pending_parents(std::size_t at) const {
    auto out = selection_forecast::no;
    for (const auto parent : graph_.parents[at]) {
      const auto* condition = steps_[parent].transition.successors.find(steps_[at].id);
      const auto edge = condition && *condition == "true" ? selection_forecast::yes
                                                          : selection_forecast::maybe;
      if (forecasts_[parent].is_pending)
        out = std::max(out, std::min(edge, forecasts_[parent].selected));
    }
    return out;
  }

  /// Plans a step that has not started, and that the run may still start.
  status plan_pending(std::size_t at) {
    auto& forecast = forecasts_[at];
    forecast.is_pending = true;
    const auto blocker = blocker_of(at);
    forecast.blocks = stops_all_ || blocker.has_value();
    if (stops_all_ && is_spared_teardown(at)) {
      set(at, step_effect::run, plan_reason::not_started, "A teardown also runs after a stop.");
      planned_[at].conditional = true;
      return unit{};
    }
    if (stops_all_) {
      set(at, step_effect::none, plan_reason::run_stopped, "Its run is stopped before it starts.");
      return unit{};
    }
    if (rules_ && plan_by_rules(at))
      return unit{};
    if (blocker) {
      set(at, step_effect::none, plan_reason::upstream_incomplete,
          fmt::format("It needs step [{}], which stays incomplete.", steps_[*blocker].id));
      return unit{};
    }
    // A transition that cannot be evaluated counts as taken, since the step then starts and fails.
    const auto selected = is_selected(run_, at, around_);
    if (!selected && selected.error().code != ec::bad_request)
      return selected.error();
    forecast.selected = !selected || *selected ? selection_forecast::yes
                                               : selection_by_pending_parents(at);
    if (rules_ && rules_for(at).verdict(at).decision != rule_decision::run)
      forecast.selected = std::min(forecast.selected, selection_forecast::maybe);
    if (forecast.selected == selection_forecast::no)
      set(at, step_effect::none, plan_reason::not_selected, "No transition selects it.");
    else
      plan_start(at);
    return unit{};
  }

  /// Picks the evaluation to trust for a step. `rules_` is certain once it has a verdict. While it
  /// waits, `expected_` is used if the step runs there, or if the step that holds it back has an
  /// outcome that cannot change. Otherwise the step stays uncertain: it would not run after
  /// successes, but may run after a failure.
  const rule_evaluation& rules_for(std::size_t at) const {
    if (rules_->verdict(at).decision != rule_decision::wait)
      return *rules_;
    const auto& verdict = expected_->verdict(at);
    const auto is_final = verdict.cause != compiled_workflow::npos
                          && (!forecasts_[verdict.cause].is_pending
                              || planned_[verdict.cause].effect == step_effect::none);
    return is_final || verdict.decision == rule_decision::run ? *expected_ : *rules_;
  }

  /// Plans a step by its trigger rule. Returns false if the rule leaves the decision to the
  /// transitions, so that the step is planned like one in a workflow without rules.
  bool plan_by_rules(std::size_t at) {
    const auto& rules = rules_for(at);
    const auto& verdict = rules.verdict(at);
    const auto rule = model::rule_of(steps_[at]);
    const auto is_open = verdict.decision == rule_decision::wait;
    const auto runs = verdict.decision == rule_decision::run;
    if ((runs && verdict.needs_transition)
        || (is_open && (!rule || (rule == model::trigger_rule::all_success && blocker_of(at)))))
      return false;
    auto& forecast = forecasts_[at];
    forecast.blocks = verdict.decision == rule_decision::upstream_failed;
    if (runs || is_open) {
      forecast.selected = runs ? selection_forecast::yes : selection_forecast::maybe;
      plan_start(at);
    } else {
      set(at, step_effect::none,
          forecast.blocks ? plan_reason::upstream_incomplete : plan_reason::not_selected,
          fmt::format("It does not run, because {}.", rules.reason(at)));
      planned_[at].will_fail = !forecast.blocks && rules.hides_approval(at);
    }
    return true;
  }

  /// The result that the step gets if all planned work succeeds. Empty if that is uncertain.
  std::optional<step_brief> expected_result(std::size_t at) const {
    const auto& forecast = forecasts_[at];
    if (planned_[at].will_fail && planned_[at].effect == step_effect::none)
      return step_brief{.status = step_status::fatally_failed};
    if (!forecast.is_pending || forecast.blocks || forecast.selected == selection_forecast::maybe)
      return std::nullopt;
    if (forecast.selected == selection_forecast::yes) {
      // The iterations of a successful foreach may be skipped, or there may be none.
      const auto iterations = steps_[at].type == model::step_type::foreach ? outcome_bit::pending
                                                                           : 0;
      return step_brief{.status = step_status::succeeded,
                        .details = outcome_details{.iterations = iterations}};
    }
    const auto decision = rules_for(at).verdict(at).decision;
    if (decision == rule_decision::wait)
      return std::nullopt;
    return step_brief{.status = step_status::unsatisfied,
                      .details
                      = outcome_details{.propagates_skip = decision == rule_decision::skip}};
  }

  /// Plans a step that starts, or that the action skips instead. An approval cannot be skipped.
  void plan_start(std::size_t at) {
    planned_[at].conditional = forecasts_[at].selected == selection_forecast::maybe;
    const auto* reset = find_reset(run_.state, steps_[at].id);
    const auto again = reset ? std::optional{reset->next} : std::nullopt;
    const auto* skipped = skipped_steps(*run_.run, again);
    if (skipped && skipped->contains(steps_[at].id) && !contains_approval(steps_[at]))
      return set(at, step_effect::skip, plan_reason::requested, "The action names it.");
    planned_[at].conditional = planned_[at].conditional || steps_[at].run_if.has_value();
    if (is_reset(at))
      set(at, step_effect::run, change_.resets[at].reason, change_.resets[at].message);
    else if (change_.decisions.empty())
      set(at, step_effect::run, plan_reason::not_started, "It has not run yet.");
    else
      set(at, step_effect::run, change_.decisions[at].reason, change_.decisions[at].message);
  }

  const instance_memory& run_;
  const std::vector<carried_step>& earlier_;
  const run_change& change_;
  const surroundings& around_;
  const std::vector<model::step>& steps_;
  const dag& graph_;
  bool stops_all_ = false;
  std::optional<rule_evaluation> rules_;    ///< of the results that exist
  std::optional<rule_evaluation> expected_; ///< also of the expected results of planned steps
  std::vector<successor_forecast> forecasts_;
  std::vector<planned_step> planned_;
};

} // namespace

const carried_step* find_in_view(const std::vector<carried_step>& view, std::string_view step_id) {
  const auto found = std::ranges::find(view, step_id, &carried_step::step_id);
  return found == view.end() ? nullptr : &*found;
}

result<std::vector<planned_step>>
plan_step_effects(const instance_memory& run, const std::vector<carried_step>& earlier,
                  const run_change& change, const surroundings& around,
                  const approval_finder& has_approval, const step_describer& describe) {
  effect_planner planner{run, earlier, change, around};
  TUTTI_TRY(run.uses_rules ? planner.evaluate_rules(has_approval) : unit{});
  return planner.plan(describe);
}

} // namespace tutti::engine
