#include "runtime/engine/entities/step/gates/signals.hpp"

#include "runtime/engine/entities/signal/match.hpp"
#include "runtime/engine/entities/signal/watch_route.hpp"
#include "runtime/engine/entities/step/gates/wait_timeout.hpp"
#include "runtime/engine/entities/step/key_reports.hpp"
#include "runtime/engine/entities/step/questions.hpp"
#include "runtime/engine/entities/step/signal_params.hpp"
#include "runtime/engine/rules/restart/start_over.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/signals/signal_flaws.hpp"

#include <algorithm>

// The gate at which an attempt waits for its signal *dependencies*. Each names a signal and
// conditions on the params of an event. The attempt registers with each signal that it still lacks
// (`watch_signal`), which responds with `signal_came` when a matching event exists. It passes when
// all dependencies are matched, or a user has bypassed them. `enter`, `on` and `bypass` return true
// if it passes.
namespace tutti::engine {

using model::signal_match_status;

namespace {

bool is_done(const model::signal_dependency& x) {
  return x.status == signal_match_status::matched || x.status == signal_match_status::skipped;
}

/// The newest attempt of an earlier run that has dependencies; an empty one if there is none.
result<earlier_attempt> attempt_with_dependencies(entity_id step, const row_reader& reader) {
  for (;;) {
    auto previous = previous_run_id(step, reader);
    if (!previous)
      return previous.error();
    if (*previous == 0)
      return earlier_attempt{};
    step.run_id = *previous;
    auto state = load_latest_attempt(step, reader);
    if (!state)
      return state.error();
    if (state->dependencies)
      return earlier_attempt{step.run_id, std::move(*state)};
  }
}

} // namespace

/// Evaluates the step's dependencies, once in each run; later attempts inherit them. A restart
/// keeps those that were matched or bypassed, unless they now name another signal or other values.
/// Returns false if the attempt cannot continue.
bool signal_gate::take_dependencies() {
  const auto& definition = mem_.definition();
  auto& state = mem_.state;
  if (!definition.signal_dependencies || state.dependencies)
    return true;
  auto before = attempt_with_dependencies(mem_.id, *ctx_.rows);
  if (!before) {
    attempt_.discard(before.error());
    return false;
  }
  const auto may_differ = before->run_id == 0
                            ? result<bool>{false}
                            : signal_inputs_may_differ(mem_, before->run_id, *ctx_.rows);
  if (!may_differ) {
    attempt_.discard(may_differ.error());
    return false;
  }
  auto next = before->state.dependencies.value_or(model::signal_dependencies{});
  auto& all = next.dependencies ? *next.dependencies : next.dependencies.emplace();
  auto& matched = before->state.matched;
  all.resize(definition.signal_dependencies->size());
  matched.resize(all.size());
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (is_done(all[i]) && !*may_differ)
      continue;
    auto made = evaluate_dependency((*definition.signal_dependencies)[i]);
    if (!made) {
      if (!attempt_.is_discarded())
        attempt_.internal_failure(made.error());
      return false;
    }
    if (is_done(all[i]) && all[i].name == made->name && all[i].match_params == made->match_params)
      continue;
    all[i] = std::move(*made);
    matched[i] = {};
  }
  state.dependencies = std::move(next);
  state.matched = std::move(matched);
  return true;
}

/// Evaluates the name and the conditions of a dependency. They can use the params of the workflow
/// and of upstream steps, but not those of the step itself.
result<model::signal_dependency>
signal_gate::evaluate_dependency(const model::signal_dependency_definition& x) {
  model::param_map entries;
  if (x.match_params)
    for (const auto& [name, condition] : *x.match_params)
      entries.set(name, condition.param);
  entries.set(std::string{signal_params::name_key}, signal_params::literal(x.name));
  step_functions host{mem_, ctx_, false};
  auto in = attempt_.scope();
  in.host = &host;
  auto values = evaluate_entries("signal_dependencies", entries, in, nullptr);
  if (host.broken())
    attempt_.discard(*host.broken());
  if (!values)
    return values.error();
  model::signal_dependency out;
  out.name = model::name_used_by(mem_.run->defining_workflow(),
                                 signal_params::text_of(*values, signal_params::name_key));
  out.status = signal_match_status::pending;
  if (!x.match_params)
    return out;
  out.match_params.emplace();
  for (const auto& [name, condition] : *x.match_params) {
    if (name == signal_params::name_key)
      continue;
    auto value = signal_params::signal_value_of(*values->find(name));
    if (!value)
      return signal_params::wrong_type(out.name, name);
    out.match_params->set(name, {std::move(value), condition.op});
  }
  // Conditions that no valid event could have would never match, so they are an error.
  model::signal_instance event;
  event.name = out.name;
  event.params.emplace();
  for (auto& [name, condition] : *out.match_params)
    event.params->set(name, *condition.value);
  if (auto violation = model::instance_flaw(event))
    return error{ec::bad_request, "signal dependency [" + out.name + "]: " + *violation};
  return out;
}

namespace {

/// For a step inside a loop or a dynamic workflow: its address in terms of the enclosing real run.
/// Nothing for any other step.
std::optional<entity_id> step_in_outer_run(const step_memory& mem) {
  if (!is_inline(mem.id.workflow_id))
    return std::nullopt;
  if (mem.run->is_call())
    return defining_step(mem.run->loop->spec);
  const auto run = reporting_run(mem);
  return step_entity(run.workflow_id, run.instance_id, run.run_id, mem.id.step_id);
}

template <class Visit>
void each_pending(const step_state& state, Visit visit) {
  if (!state.dependencies || !state.dependencies->dependencies)
    return;
  std::int64_t position = 0;
  for (const auto& x : *state.dependencies->dependencies) {
    if (!is_done(x))
      visit(x, position);
    ++position;
  }
}

} // namespace

/// Registers with each missing signal. The wait is then stored both here and at those signals.
bool signal_gate::enter() {
  auto has_all = true;
  each_pending(mem_.state, [&](auto& x, std::int64_t position) {
    has_all = false;
    const auto& defined = mem_.definition().signal_dependencies;
    const auto at = static_cast<std::size_t>(position);
    watch_signal request{.by = {mem_.id, mem_.state.step_uuid, position},
                         .conditions = x.match_params.value_or(signal_conditions{}),
                         .any_date_format = defined && at < defined->size()
                                            && (*defined)[at].any_date_format == true,
                         .outer_step = step_in_outer_run(mem_)};
    auto routed = route_to_signal(x.name, std::move(request));
    attempt_.send(std::move(routed.to), std::move(routed.what));
  });
  if (has_all)
    return pass();
  attempt_.wait_for(wait_kind::signals);
  arm_wait_timeout(attempt_);
  attempt_.rest();
  return false;
}

void signal_gate::leave() {
  if (!mem_.state.waits_for(wait_kind::signals))
    return;
  each_pending(mem_.state, [&](auto& x, std::int64_t position) {
    unwatch_signal request{{mem_.id, mem_.state.step_uuid, position},
                           x.match_params.value_or(signal_conditions{})};
    auto routed = route_to_signal(x.name, std::move(request));
    attempt_.send(std::move(routed.to), std::move(routed.what));
  });
}

bool signal_gate::on(const signal_came& x) {
  auto& state = mem_.state;
  if (!state.waits_for(wait_kind::signals) || x.token != state.step_uuid)
    return false;
  auto& all = *state.dependencies->dependencies;
  const auto at = static_cast<std::size_t>(x.position);
  if (at >= all.size() || is_done(all[at]))
    return false;
  all[at].status = signal_match_status::matched;
  all[at].signal_id = x.seq_id;
  state.matched.resize(all.size());
  state.matched[at] = x.params;
  attempt_.mark_changed();
  if (std::ranges::all_of(all, is_done))
    return pass();
  attempt_.rest();
  return false;
}

bool signal_gate::bypass(const bypass_signals& x) {
  auto& state = mem_.state;
  if (state.state.status != model::step_status::waiting_for_signals) {
    attempt_.refuse(bad_request("Cannot manually bypass-step-dependencies the step as its status ["
                                + std::string{to_string(state.state.status)}
                                + "] is not waiting for signals"));
    return false;
  }
  leave();
  // The bypass also ends a wait for `depends_on_past`. A step that has only that wait has no
  // dependencies yet.
  if (!state.dependencies)
    state.dependencies.emplace().dependencies.emplace();
  for (auto& dependency : *state.dependencies->dependencies)
    if (!is_done(dependency))
      dependency.status = signal_match_status::skipped;
  state.dependencies->info
    = model::log_event(ctx_.now, model::log_level::info,
                       "Signal step dependencies have been bypassed by user [" + x.caller + "]");
  state.awaits_past = false;
  state.past_obstacle.clear();
  attempt_.cancel_wake();
  return pass();
}

bool signal_gate::pass() {
  attempt_.cancel_timeout();
  return true;
}

} // namespace tutti::engine
