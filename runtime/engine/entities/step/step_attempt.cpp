#include "runtime/engine/entities/step/step_attempt.hpp"

#include "runtime/engine/entities/step/cache.hpp"
#include "runtime/engine/entities/step/processor.hpp"
#include "runtime/engine/rules/job/reported_failure.hpp"
#include "runtime/engine/state/timing.hpp"

#include <algorithm>

// `step_attempt` is the narrow interface through which executors and gates change an attempt, so
// that they need no access to the whole `step_processor`. Most functions only forward to that
// processor. step_attempt.hpp describes each of them.
namespace tutti::engine {

using model::step_status;

const step_memory& step_attempt::memory() const {
  return processor_->mem_;
}

const surroundings& step_attempt::context() const {
  return processor_->ctx_;
}

step_scope step_attempt::scope() const {
  return processor_->scope();
}

model::string_map step_attempt::parent_ids() const {
  return processor_->parent_ids();
}

job_share step_attempt::current_share() {
  return processor_->current_share();
}

/// The attempt's row, for a change. It is written at the end of the decision.
step_state& step_attempt::row() {
  mark_changed();
  return processor_->mem_.state;
}

void step_attempt::mark_changed() {
  processor_->changed_ = true;
}

void step_attempt::move(step_status to) {
  processor_->move(to);
}

/// Sets the status directly, because `move` allows no step back and would overwrite the start time.
void step_attempt::return_to_starting() {
  auto& state = row().state;
  invariant(state.status == step_status::starting || state.status == step_status::running,
            "only an attempt that has started and not finished returns to STARTING");
  state.status = step_status::starting;
  state.modify_time = std::max(context().now, state.modify_time.value_or(0));
}

void step_attempt::set_execute_time(time_ms time) {
  if (!memory().state.is_past_first_call())
    row().state.execute_time = time;
}

void step_attempt::set_external(bool external) {
  if (memory().state.external != external)
    row().external = external;
}

void step_attempt::note(model::log_level level, std::string text) {
  processor_->note(level, std::move(text));
}

void step_attempt::warn(std::string_view reason, std::string_view message) {
  const run_warning warning{.workflow_id = memory().run->defining_workflow(),
                            .step_id = memory().id.step_id,
                            .reason = std::string{reason},
                            .message = reported_line(message, warning_message_bytes_max)};
  const auto is_full = memory().state.warnings.listed.size() == listed_warnings_max;
  if (row().warnings.add_once(warning) && !is_full)
    note(model::log_level::warn, warning.message);
}

void step_attempt::detail(const error& why, std::string headline) {
  processor_->detail(why, std::move(headline));
}

void step_attempt::set_params(model::param_map params) {
  row().has_params = !params.empty();
  processor_->mem_.params = std::make_shared<const model::param_map>(std::move(params));
  processor_->params_changed_ = true;
}

void step_attempt::set_evaluated_params(model::param_map params) {
  set_params(std::move(params));
  processor_->params_changed_ = memory().state.has_params;
}

void step_attempt::set_files(std::vector<model::step_file> files) {
  row().files = std::move(files);
}

step_cache step_attempt::cache() {
  return {*this, processor_->mem_.state.cache};
}

void step_attempt::add_artifacts(const model::artifact_map& artifacts) {
  auto& all = row().artifacts;
  if (!all)
    all.emplace();
  for (const auto& [name, artifact] : artifacts)
    all->set(name, artifact);
}

void step_attempt::set_failure_log(const std::string& lines) {
  if (memory().run->workflow->has_hooks)
    row().failure_log = lines;
}

void step_attempt::add_span_below(timed_span span) {
  extend_path(row().path_below, std::move(span));
}

void step_attempt::wait_for(wait_kind kind, std::string obstacle) {
  set_wait(row(), kind, std::move(obstacle), context().now);
}

void step_attempt::begin_work() {
  processor_->begin_work();
}

void step_attempt::wake_after(std::int64_t pause_ms) {
  processor_->wake_after(pause_ms);
}

void step_attempt::cancel_wake() {
  if (memory().state.wake_due != 0)
    processor_->clear_timer(timer_kind::sleep, row().wake_due);
}

void step_attempt::arm_timeout() {
  if (memory().state.timeout_ms != 0)
    time_out_after(memory().state.timeout_ms);
}

void step_attempt::arm_long_timeout() {
  time_out_after(memory().state.job_timeout_ms());
}

void step_attempt::time_out_after(std::int64_t timeout_ms) {
  cancel_timeout();
  const auto due = context().now + timeout_ms;
  row().timeout_due = due;
  processor_->set_timer(timer_kind::step_timeout, due);
}

void step_attempt::cancel_timeout() {
  if (memory().state.timeout_due != 0)
    processor_->clear_timer(timer_kind::step_timeout, row().timeout_due);
}

void step_attempt::succeed() {
  processor_->succeed();
}

void step_attempt::request_skip(step_skip skip) {
  row().skip = std::move(skip);
}

void step_attempt::set_retry_delay(std::optional<std::int64_t> delay_ms) {
  processor_->retry_delay_ms_ = delay_ms;
}

void step_attempt::fail(step_status kind, const std::string& why, failure_info info) {
  processor_->fail(kind, why, std::move(info));
}

void step_attempt::fail_at_once(const std::string& why, failure_info info) {
  processor_->fail_at_once(why, std::move(info));
}

void step_attempt::fail_for_good(step_status kind) {
  processor_->fail_for_good(kind);
}

void step_attempt::internal_failure(const error& why, std::optional<failure_info> info) {
  if (info)
    row().failure = std::move(info);
  processor_->internal_failure(why);
}

void step_attempt::end(step_status as) {
  processor_->end(as);
}

void step_attempt::begin_ending(const terminate_run& how) {
  row().ending = how;
}

void step_attempt::cancel_ending() {
  row().ending.reset();
}

void step_attempt::end_as_asked() {
  invariant(memory().state.ending.has_value(), "only an attempt that was told to end does so");
  processor_->end_as_asked();
}

void step_attempt::end_as_asked_for_good() {
  invariant(memory().state.ending.has_value(), "only an attempt that was told to end does so");
  processor_->end_by(terminate_run{*memory().state.ending});
}

void step_attempt::emit(effect&& what) {
  processor_->out_.effects.push_back(std::move(what));
}

void step_attempt::send(entity_id to, message_ptr what) {
  processor_->send(std::move(to), std::move(what));
}

void step_attempt::write_row(std::string key, std::string bytes) {
  processor_->write_bytes(std::move(key), std::move(bytes));
}

void step_attempt::erase_row(std::string key) {
  processor_->erase_row(std::move(key));
}

const std::vector<row_change>& step_attempt::row_changes() const {
  return processor_->out_.rows;
}

void step_attempt::reply(answer response) {
  processor_->out_.answer = std::move(response);
}

void step_attempt::reply_with_state() {
  reply(processor_->acted(true));
}

void step_attempt::reply_without_state() {
  reply(processor_->acted(false));
}

void step_attempt::refuse_client(error why) {
  processor_->refuse_client(context().client, std::move(why));
}

void step_attempt::refuse(error why) {
  processor_->out_.refusal = std::move(why);
}

void step_attempt::rest() {
  processor_->out_.at_rest = true;
}

void step_attempt::discard(error why) {
  processor_->broken_ = std::move(why);
}

bool step_attempt::is_discarded() const {
  return processor_->broken_.has_value();
}

} // namespace tutti::engine
