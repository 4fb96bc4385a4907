#include "runtime/engine/entities/step/processor.hpp"

#include "runtime/engine/entities/metrics/step_counts.hpp"
#include "runtime/engine/entities/step/entity.hpp"
#include "runtime/engine/entities/step/executors/checkpoint.hpp"
#include "runtime/engine/entities/step/scope.hpp"
#include "runtime/engine/machine/processor.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/job/pod_patch.hpp"
#include "runtime/engine/rules/params/outer_params.hpp"
#include "runtime/engine/rules/start/build.hpp"
#include "runtime/engine/state/approval.hpp"
#include "runtime/engine/state/call_turn.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/engine/state/old_step_wait.hpp"
#include "runtime/engine/state/run.hpp"

#include <fmt/format.h>

// The core of the step entity (see processor.hpp): changes of status, the lookup of upstream values
// for expressions, and `finish`, which ends every decision by checking the attempt and writing its
// rows.
//
// An attempt stores what it waits for as its *wait*. A *stall* is a wait that may need attention,
// and has an index row. `decide_without_step` handles the messages for a step that has no rows.
namespace tutti::engine {

using model::step_status;

void step_processor::move(step_status to) {
  invariant(is_legal_step(mem_.state.state.status, to), "an attempt makes legal transitions only");
  // A job that reschedules itself passes through these statuses for each call. The times of the
  // attempt stay those of its first call.
  if (mem_.state.is_past_first_call()
      && (to == step_status::starting || to == step_status::running))
    mem_.state.state.status = to;
  else
    stamp(mem_.state.state, to, ctx_.now);
  if (ctx_.sinks)
    entered_.push_back(to);
  changed_ = true;
}

void step_processor::note(model::log_level level, std::string text) {
  model::append_timeline(mem_.state.timeline, model::log_event(ctx_.now, level, std::move(text)));
  changed_ = true;
}

void step_processor::detail(const error& why, std::string headline) {
  model::append_timeline(mem_.state.timeline, failure_event(why, std::move(headline), ctx_.now));
  changed_ = true;
}

namespace {

bool lacks_result(model::step_status status) {
  return !model::is_complete(status) || status == model::step_status::unsatisfied;
}

/// Whether the reader must check that an upstream step has a result before it reads its outputs.
/// With trigger rules, a step can start after one that has failed or was skipped, whose params then
/// hold only the defaults of its outputs.
bool must_check_result(const step_memory& reader, std::string_view step_id) {
  return reader.run->workflow->rules && !reader.definition().runs_on
         && step_id != reader.id.step_id;
}

std::optional<stall> stall_to_record(const step_state& attempt, const surroundings& ctx) {
  const auto& rules = ctx.options->kubernetes_pod_rules;
  return stall_of(attempt, *attempt.wait, ctx.now, rules ? rules->start_timeout_ms : 0);
}

/// Asserts that the stored wait is the one that would be inferred from a row of an older release.
/// The start of the wait is not compared, because such a row does not have it exactly.
void check_against_old_wait(const step_memory& step) {
  const auto& stored = *step.state.wait;
  if (stored.kind > last_old_wait_kind)
    return;
  auto inferred = infer_old_wait(step.state, step.definition().type);
  inferred.since = stored.since;
  if (inferred == stored)
    return;
  const auto claim = fmt::format("an old row would show the same wait: {} until {} ({}), not {} "
                                 "until {} ({}), in {}",
                                 static_cast<int>(stored.kind), stored.until, stored.obstacle,
                                 static_cast<int>(inferred.kind), inferred.until, inferred.obstacle,
                                 to_string(step.state.state.status));
  invariant(false, claim.c_str());
}

stall_row stall_row_of(const step_memory& memory, const stall& wait) {
  const auto& loop = memory.run->loop;
  return {.wait = wait, .step = memory.id, .root = loop ? defining_step(loop->spec) : memory.id};
}

} // namespace

/// Finds the param `name` of another step for an expression; null if it has none. *Added* params
/// are those that the engine provides for each step, such as its status. A computed result is valid
/// until the next call.
const model::param* step_processor::find_upstream(std::string_view step_id,
                                                  std::string_view name) const {
  if (mem_.run->loop && mem_.run->workflow->position(step_id) == compiled_workflow::npos)
    return find_outer_param(*mem_.run, step_id, name);
  const auto id = upstream_step(mem_, step_id);
  auto keep = [this](std::optional<model::param> made) {
    upstream_param_ = std::move(made);
    return upstream_param_ ? &*upstream_param_ : nullptr;
  };
  const auto needs_result = must_check_result(mem_, step_id);
  // The run passes along the steps whose rows may not be applied yet.
  static const step_params none;
  for (const auto& x : mem_.upstream ? *mem_.upstream : none) {
    if (x.step_id != step_id)
      continue;
    if (needs_result && lacks_result(x.status))
      return keep(added_param(id, x.attempt, x.step_uuid, x.status, name));
    if (const auto* found = x.params ? x.params->find(name) : nullptr)
      return found;
    if (auto added = added_param(id, x.attempt, x.step_uuid, x.status, name); added || x.params)
      return keep(std::move(added));
  }
  if (needs_result && !is_added_param(name)) {
    const auto latest = load_latest_attempt(id, *ctx_.rows);
    if (!latest)
      failed_lookup_ = latest.error();
    if (!latest || lacks_result(latest->state.status))
      return nullptr;
  }
  auto read = load_step_param(id, name, *ctx_.rows);
  if (read)
    return keep(std::move(*read));
  failed_lookup_ = read.error();
  return nullptr;
}

step_scope step_processor::scope() const {
  return scope_of_attempt(mem_, ctx_,
                          [this](auto step_id, auto name) { return find_upstream(step_id, name); });
}

/// Derives the wait of a row from before protocol 7, so that each decision can rely on one.
void step_processor::infer_missing_wait() {
  const auto status = mem_.state.state.status;
  if (!is_terminal(status) || is_retryable(status))
    mem_.state.wait = infer_old_wait(mem_.state, mem_.definition().type);
}

/// Updates the wait from what the executor or loop reports, unless the engine itself holds the
/// attempt, as at a gate. Then adds the wait's deadline.
void step_processor::complete_wait() {
  auto& state = mem_.state;
  if (describe(state.current_wait()).is_reported_by_work) {
    auto reported = over() ? step_wait{} : wait_of_work();
    // A process reports its start a little late, which would count as a wait for its slot.
    const auto start_time = state.state.execute_time.value_or(0);
    const auto has_started = state.current_wait() == wait_kind::slot
                             && reported.kind == wait_kind::none && start_time >= state.wait->since;
    set_wait(state, reported.kind, std::move(reported.obstacle),
             has_started ? start_time : ctx_.now);
  }
  state.wait->until = deadline_of(state.wait->kind, state);
}

void step_processor::check_invariants() {
  const auto& x = mem_.state;
  invariant(x.attempt == before_.attempt || x.attempt == before_.attempt + 1,
            "attempts are numbered without gaps");
  invariant(!over() || x.state.end_time.has_value(), "an attempt that has ended has an end time");
  invariant(model::is_retryable(x.state.status) == x.waits_for(wait_kind::retry),
            "an attempt waits for a retry exactly after a retryable failure");
  invariant(!x.waits_for(wait_kind::retry) || x.wake_due != 0,
            "an attempt that waits for a retry has a timer");
  invariant(!x.is_rescheduled()
              || (x.state.status == step_status::running && x.wake_due != 0 && x.timeout_due != 0
                  && !x.external && x.permits == permit_state::none),
            "a rescheduled attempt has its timers, and neither a job nor permits");
  invariant(!over() || !x.cache || x.cache->stage >= cache_stage::hit,
            "an attempt that has ended has no claim on a cache key");
  if (ctx_.options->checks_old_waits)
    check_against_old_wait(mem_);
  executors().check_invariants(before_);
  driver().check_invariants();
}

/// Reports the change of status for the shard's counts of live steps and finished attempts.
void step_processor::count_status() {
  const auto now = mem_.state.state.status;
  if (counted_before_)
    out_.statuses.step_left = before_.status;
  mem_.state.counted = is_live(now);
  if (mem_.state.counted)
    out_.statuses.step_entered = now;
  if (is_terminal(now) && (!is_terminal(before_.status) || mem_.state.attempt != before_.attempt))
    out_.statuses.attempt_ended = now;
}

status step_processor::finish() {
  if (const auto& failure = broken_ ? broken_ : failed_lookup_)
    return *failure;
  if (!changed_) {
    if (!had_stored_wait_)
      mem_.state.wait.reset();
    return unit{};
  }
  complete_wait();
  check_invariants();
  count_status();
  if (ctx_.sinks)
    record_status_event();
  mem_.state.stalled = stall_to_record(mem_.state, ctx_);
  if (over() && mem_.state.waits_for(wait_kind::none))
    mem_.state.wait.reset();
  const auto& state = mem_.state;
  if (stalled_before_ && state.stalled != stalled_before_)
    erase_row(stall_key(stall_row_of(mem_, *stalled_before_)));
  if (state.stalled && state.stalled != stalled_before_) {
    const auto row = stall_row_of(mem_, *state.stalled);
    write_row(stall_key(row), row);
  }
  write_row(rows::step(mem_.id, state.attempt), state);
  if (params_changed_ && mem_.params)
    write_row(rows::step_params(mem_.id, state.attempt), *mem_.params);
  // This row lists the steps with a job outside the engine, which a new leader has to resume.
  if (state.external && (!external_before_ || state.attempt != before_.attempt))
    write_row(rows::external(mem_.id), mem_.id);
  else if (!state.external && external_before_)
    erase_row(rows::external(mem_.id));
  return unit{};
}

result<outcome> decide(step_memory& memory, const message& what, const surroundings& ctx) {
  return process(step_processor{memory, ctx}, what);
}

/// Handles a message for a step that has no rows, usually because its run was deleted. Late
/// messages are dropped, clients are rejected, and permits and jobs are released. Returns nothing
/// for any other message.
std::optional<outcome> decide_without_step(const entity_id& id, const message& what) {
  // The shard coordinator may have read a timer just before the end of the step cancelled it.
  if (what.is<timer_fired>() || what.is<extend_timeouts>() || what.is<return_permits>())
    return outcome{};
  if (what.is<signal_came>() || what.is<signal_announced>() || what.is<pod_update>()
      || what.is<output_data_told>() || what.is<http_answered>())
    return outcome{};
  if (what.is<child_news>() || what.is<values_told>() || what.is<iterations_ended>()
      || what.is<call_finished>() || what.is<past_step_checked>())
    return outcome{};
  if (what.is<cache_inputs_read>() || what.is<cache_looked_up>() || what.is<list_bytes_read>())
    return outcome{};
  if (const auto* check = what.get_if<check_call_turn>()) {
    outcome out;
    if (check->is_past_top)
      deny_call_turn(*check, id.instance_id, out);
    else
      pass_call_turn(*check, out);
    return out;
  }
  if (what.is<worker_report>()) {
    outcome out;
    out.answer = worker_receipt{report_verdict::refused, "there is no such job"};
    out.at_rest = true;
    return out;
  }
  if (what.is<save_checkpoint>()) {
    outcome out;
    out.refusal = outdated_checkpoint_attempt(id);
    return out;
  }
  if (what.is<answer_approval>()) {
    outcome out;
    out.refusal = no_open_approval(id);
    return out;
  }
  if (auto* given = what.get_if<permits_given>()) {
    outcome out;
    send(out, given->from.value_or(permits_entity()), return_permits{{id, given->attempt}});
    return out;
  }
  auto* news = what.get_if<job_update>();
  if (!news)
    return std::nullopt;
  outcome out;
  if (news->phase != job_update::phase_type::started
      && news->phase != job_update::phase_type::preparing)
    out.effects.emplace_back(forget_job{news->step_uuid});
  return out;
}

} // namespace tutti::engine
