#include "runtime/engine/rules/restart/live_restart.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/definition/nested_approvals.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/graph/approvals/asked_again.hpp"
#include "runtime/engine/rules/graph/evaluation.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/graph/run_graph.hpp"
#include "runtime/engine/rules/restart/approvals/actions.hpp"
#include "runtime/engine/rules/restart/restart_spec.hpp"
#include "runtime/engine/state/approval.hpp"
#include "runtime/engine/state/resets.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

// Decides which steps to reset when a step is restarted in a run that is still in progress. It
// builds the run that the request would create if this one had finished, and applies the ordinary
// restart rule, so both kinds of restart agree. Of the result it takes only the requested steps,
// the complete steps that must be repeated or are outdated, and everything downstream. Other
// branches keep running.
//
// A request is rejected if it needs something that a live run cannot do: asking an approval again
// that was already answered, removing a step that has started, or adding a transition that the run
// has passed. `entities/run/reset.cpp` carries out the decision.
namespace tutti::engine {

namespace {

constexpr std::size_t earlier_versions_max = 10;

error needs_finished_run(const std::string& cause) {
  return with_reason(bad_request("Cannot do this while the run is in progress: " + cause
                                 + ". Stop the run or wait until it has finished, then try again."),
                     error_reason::invalid_state);
}

/// The results so far. An approval that is still open has none.
std::vector<carried_step> live_results(const instance_memory& memory) {
  auto briefs = current_briefs(memory);
  for (std::size_t at = 0; at < briefs.size(); ++at)
    if (!memory.steps[at].ended && is_approval(memory.run->workflow->workflow.steps[at]))
      briefs[at] = {};
  return aggregated_view(*memory.run, briefs, dag_of_run(*memory.run));
}

/// The run that the request would create if this one had finished.
result<restart_input> input_of_live_restart(const instance_memory& memory,
                                            const restart_instance& request,
                                            const surroundings& ctx) {
  const auto& run = *memory.run;
  if (request.version)
    return prepare_restart(memory.run, live_results(memory), memory.state.status, request, ctx);
  auto spec = run.spec;
  spec.params = run.params();
  spec.restart = request.restart;
  spec.review = request.review;
  spec.policy = model::run_policy::restart_from_specific;
  spec.partial = true;
  spec.versions = std::min(spec.versions, version_history::changed_earlier);
  spec.asked_again.clear();
  return restart_input{.previous = memory.run,
                       .results = live_results(memory),
                       .next = std::make_shared<const run_context>(std::move(spec), run.workflow,
                                                                   run.loop)};
}

class live_restart_builder {
public:
  live_restart_builder(const instance_memory& memory, const restart_instance& request,
                       const restart_difference& difference)
    : memory_(memory),
      request_(request),
      diff_(difference),
      next_(*difference.next),
      steps_(next_.workflow->workflow.steps),
      decision_(decide_restart(difference)),
      changes_version_(next_.spec.version_id != memory.run->spec.version_id
                       || next_.spec.relinked_calls != memory.run->spec.relinked_calls) {}

  result<live_restart> build() {
    TUTTI_TRY(decision_.check());
    choose_steps();
    TUTTI_TRY(renew_open_approvals());
    TUTTI_TRY(check_kept_steps());
    if (changes_version_) {
      TUTTI_TRY(check_started_steps_exist());
      TUTTI_TRY(check_new_transitions());
    }
    out_.run = changed_run();
    if (out_.run->spec.earlier_versions.size() > earlier_versions_max)
      return needs_finished_run(
        fmt::format("its version has already changed {} times", earlier_versions_max));
    out_.started = out_.steps.where(
      [&](auto at) { return progress_of(at).started || diff_.steps[at].result.run_id != 0; });
    out_.decisions.resize(steps_.size());
    for (const auto at : out_.steps)
      out_.decisions[at] = decision_.steps[at].verdict == restart_verdict::run
                               && decision_.steps[at].reason != plan_reason::incomplete
                             ? decision_.steps[at]
                             : step_decision{restart_verdict::run, plan_reason::upstream_runs,
                                             "The restart changes its inputs."};
    return std::move(out_);
  }

private:
  std::string id(std::size_t at) const { return steps_[at].id; }

  bool is_complete(std::size_t at) const {
    return model::is_complete(diff_.steps[at].result.status);
  }

  const step_progress& progress_of(std::size_t at) const {
    static const step_progress added{};
    const auto before = memory_.run->workflow->position(steps_[at].id);
    return before == compiled_workflow::npos ? added : memory_.steps[before];
  }

  void reset_from(const step_set& first) {
    out_.steps = out_.steps | first | descendants_of(next_.workflow->dag, first);
  }

  /// Chooses the steps to reset. The restart rule would also start the incomplete steps of other
  /// branches, but a live run is still working on those.
  void choose_steps() {
    step_set repeated;
    for (const auto& step_id : decision_.spec.start_steps)
      if (const auto at = next_.workflow->position(step_id);
          is_complete(at) && !asks_again(decision_.spec, step_id))
        repeated.add(at);
    // A running step is outdated too, and so is the finished work in a failed loop.
    if (changes_version_)
      out_.outdated = decision_.outdated | diff_.ordinary.where([&](auto at) {
        const auto& progress = progress_of(at);
        const auto has_work = progress.started
                              && (!progress.ended || (decision_.requested[at] && steps_[at].steps));
        return has_work
               && (diff_.steps[at].change
                   || (diff_.other_calls[at] && !next_.review().keeps(id(at))));
      });
    reset_from(decision_.requested | repeated | out_.outdated);
  }

  /// A step in the middle of those that are reset could not make its successors wait for them.
  status check_kept_steps() const {
    for (const auto at : descendants_of(next_.workflow->dag, out_.steps))
      if (next_.review().names_kept_step(id(at)) && progress_of(at).started)
        return needs_finished_run(
          fmt::format("step [{}] follows a step that runs again, and cannot be kept", id(at)));
    return unit{};
  }

  /// An open approval can ask again, because no step has acted on it yet.
  status renew_open_approvals() {
    for (const auto& gate : diff_.gates) {
      const auto& progress = progress_of(gate.at);
      const auto is_open = progress.started && !progress.ended;
      const auto repeats_work
        = (gate.covered & out_.steps).where([&](auto at) { return is_complete(at); }).any();
      const auto must_ask = is_open ? changes_version_ || repeats_work
                                    : asks_again(decision_.spec, id(gate.at));
      if (!must_ask || out_.steps[gate.at])
        continue;
      if (!is_open || !is_approval(steps_[gate.at]))
        return needs_finished_run(
          fmt::format("the approval of step [{}] must ask again", id(gate.at)));
      reset_from(step_set::of(gate.at));
      decision_.steps[gate.at] = {restart_verdict::run, plan_reason::approval_required,
                                  "Its request does not cover the restart."};
    }
    return unit{};
  }

  /// The latest attempt of a step of the present version in this run, also a discarded one.
  std::int64_t last_attempt(std::size_t before) const {
    const auto* reset = find_reset(memory_.state, memory_.run->workflow->workflow.steps[before].id);
    return std::max(memory_.steps[before].brief.attempt, reset ? reset->next.attempt - 1 : 0);
  }

  status check_started_steps_exist() const {
    const auto& old = memory_.run->workflow->workflow.steps;
    for (std::size_t before = 0; before < old.size(); ++before) {
      const auto at = next_.workflow->position(old[before].id);
      if (last_attempt(before) != 0
          && (at == compiled_workflow::npos || steps_[at].type != old[before].type
              || steps_[at].runs_on != old[before].runs_on))
        return needs_finished_run(
          fmt::format("step [{}] has started, and version {} removes it or changes its type",
                      std::string_view{old[before].id}, next_.version_id()));
    }
    return unit{};
  }

  /// Rejects a new transition that comes too late. A target that has started cannot wait for an
  /// incomplete source any more, and a source that has started does not evaluate a new condition.
  status check_new_transitions() const {
    const auto stays = [&](std::size_t at) { return progress_of(at).started && !out_.steps[at]; };
    for (const auto from : diff_.ordinary) {
      const auto* old = diff_.since_previous.definition_of(id(from));
      for (const auto& [to, condition] : steps_[from].transition.successors)
        if ((old == nullptr || !old->transition.successors.contains(to))
            && (stays(next_.workflow->position(to)) ? !is_complete(from)
                                                    : stays(from) && condition != "true"))
          return needs_finished_run(fmt::format(
            "version {} adds a transition from [{}] to [{}], and the run is already past it",
            next_.version_id(), id(from), std::string_view{to}));
    }
    return unit{};
  }

  // The present spec and attempt numbers, so that views can show earlier attempts with the version
  // that they ran with.
  earlier_version present_version() const {
    auto spec = memory_.run->spec;
    spec.earlier_versions.clear();
    earlier_version out{.version_id = spec.version_id, .spec = model::encode(spec)};
    for (std::size_t before = 0; before < memory_.steps.size(); ++before)
      if (const auto attempt = last_attempt(before); attempt != 0)
        out.attempts.append(std::string{memory_.run->workflow->workflow.steps[before].id}, attempt);
    return out;
  }

  // The run's context after the restart. It stays the same object unless the restart names a
  // version, or resets steps that the run had kept from an earlier run.
  run_ptr changed_run() const {
    const auto in_dag = diff_.ordinary.where([&](auto at) { return progress_of(at).in_dag; });
    if (!request_.version && !(out_.steps - in_dag).any())
      return memory_.run;
    auto spec = memory_.run->spec;
    if (changes_version_)
      spec.earlier_versions.push_back(present_version());
    if (request_.version) {
      spec.version_id = next_.spec.version_id;
      spec.versions = next_.spec.versions;
      spec.params = next_.spec.params;
      // The graph of the run depends on the steps that its own restart has kept.
      const auto kept = std::exchange(spec.review, request_.review).kept_steps;
      spec.review.kept_steps.insert(spec.review.kept_steps.end(), kept.begin(), kept.end());
      spec.relinked_calls = next_.spec.relinked_calls;
      spec.properties = next_.spec.properties;
      spec.properties.deployment = request_.version->deployment;
    }
    if (spec.partial)
      set_graph(spec, in_dag | out_.steps | diff_.added);
    return std::make_shared<const run_context>(std::move(spec), next_.workflow, next_.loop);
  }

  // Makes a partial run execute `in_dag`, and drops the kept results that no longer apply.
  void set_graph(run_spec& spec, const step_set& in_dag) const {
    const auto is_removed = [&](const std::string& step_id) {
      return !diff_.ordinary[next_.workflow->position(step_id)];
    };
    std::erase_if(spec.asked_again, is_removed);
    std::erase_if(spec.carried, [&](const auto& kept) {
      const auto at = next_.workflow->position(kept.step_id);
      return is_removed(kept.step_id) || out_.outdated[at] || diff_.added[at];
    });
    spec.start_steps.clear();
    for (const auto at : in_dag)
      spec.start_steps.push_back(id(at));
  }

  const instance_memory& memory_;
  const restart_instance& request_;
  const restart_difference& diff_;
  const run_context& next_;
  const std::vector<model::step>& steps_;
  restart_decision decision_;
  bool changes_version_;
  live_restart out_;
};

} // namespace

result<live_restart> decide_live_restart(const instance_memory& memory,
                                         const restart_instance& request, const surroundings& ctx) {
  auto input = TUTTI_TRY(input_of_live_restart(memory, request, ctx));
  const auto difference = TUTTI_TRY(load_restart_difference(std::move(input), *ctx.rows));
  return live_restart_builder{memory, request, difference}.build();
}

} // namespace tutti::engine
