#include "runtime/engine/approval/state.hpp"
#include "runtime/engine/step/processor.hpp"
#include "runtime/model/access/param_origin.hpp"
#include "runtime/model/json.hpp"

#include <boost/json/value.hpp>

#include <fmt/format.h>

// Approval steps. The attempt is RUNNING while it waits, and the timer `sleep` is its timeout.
namespace tutti::engine {

namespace {

namespace approval_type = model::step_types::approval;

result<approval_type::request> approval_request_of(const step_memory& memory) {
  return approval_type::read_request(memory.params ? *memory.params : model::param_map{});
}

void restrict_free_text(model::param& output) {
  if (output.evaluated_result && output.type == model::param_type::text)
    output.origin |= model::origin::supplied | model::origin::restricted(*output.evaluated_result);
}

/// The params of the step with the outputs of an answer.
result<model::param_map> params_with_answer(const step_memory& memory, const step_scope& in,
                                            const answer_approval& response) {
  const auto request = approval_request_of(memory);
  if (!request)
    return request.error();
  auto outputs = approval_type::input_values(*request, response.values, response.approved);
  if (!outputs)
    return outputs.error();
  outputs->append("approved", model::value{response.approved});
  outputs->append("approver", model::value{response.caller});
  outputs->append("comment", model::value{response.comment});
  auto merged = merge_outputs(*memory.params, model::json_text(model::value{*outputs}), in);
  if (!merged || !response.restricted)
    return merged;
  if (!response.comment.empty())
    restrict_free_text(*merged->find("comment"));
  for (const auto& input : request->inputs)
    if (input.choices.empty() && response.values.contains(input.name))
      restrict_free_text(*merged->find(input.name));
  return merged;
}

} // namespace

void step_processor::begin_approval() {
  auto request = approval_request_of(mem_);
  if (!request)
    return fail_at_once(request.error().message);
  move(model::step_status::running);
  if (request->timeout_ms > 0)
    arm_timeout();
  if (const auto wait_ms = request->timeout_ms > 0 ? request->timeout_ms : mem_.state.timeout_ms;
      wait_ms > 0)
    wake_after(wait_ms);
  const auto root = mem_.run->loop ? defining_step(mem_.run->loop->spec) : mem_.id;
  note(model::log_level::info, "Waiting for approval: " + request->prompt);
  if (mem_.run->workflow->has_hooks)
    send(run_of(mem_.id),
         start_event_hooks{.event = model::run_result::approval,
                           .step_id = mem_.id.step_id,
                           .detail = request->prompt,
                           .message = fmt::format("{}/{} needs approval at step {}: {} ({})",
                                                  root.workflow_id, root.instance_id,
                                                  mem_.id.step_id, request->prompt,
                                                  approve_command(mem_.id))});
  write_row(open_approval_key(mem_.id), open_approval{.step = mem_.id,
                                                      .attempt = mem_.state.attempt,
                                                      .root_workflow_id = root.workflow_id,
                                                      .root_instance_id = root.instance_id,
                                                      .request = std::move(*request),
                                                      .create_time = ctx_.now,
                                                      .expire_time = mem_.state.wake_due});
  out_.at_rest = true;
}

status step_processor::on(const answer_approval& response) {
  if (mem_.definition().type != approval_type::type_id || response.attempt != mem_.state.attempt
      || mem_.state.state.status != model::step_status::running)
    return refuse(no_open_approval(mem_.id));
  auto outputs = params_with_answer(mem_, scope(), response);
  if (!outputs)
    return refuse(bad_request(outputs.error().message));
  const auto text = fmt::format("{} by [{}]{}{}", response.approved ? "Approved" : "Rejected",
                                response.caller, response.comment.empty() ? "" : ": ",
                                response.comment);
  close_approval(std::move(*outputs), text,
                 response.approved ? std::string_view{} : failure_reason::approval_rejected);
  out_.answer = acted(true);
  return unit{};
}

void step_processor::on_approval_timer() {
  const auto request = approval_request_of(mem_);
  const auto approved = request && request->approves_on_timeout;
  auto outputs = params_with_answer(mem_, scope(), answer_approval{.approved = approved});
  if (!outputs) {
    erase_row(open_approval_key(mem_.id));
    return fail_at_once(outputs.error().message);
  }
  close_approval(std::move(*outputs),
                 fmt::format("{} because nobody answered in time",
                             approved ? "Approved" : "Rejected"),
                 approved ? std::string_view{} : failure_reason::approval_expired);
}

/// @param failure is empty if the step is approved
void step_processor::close_approval(model::param_map outputs, const std::string& text,
                                    std::string_view failure) {
  erase_row(open_approval_key(mem_.id));
  clear_timer(timer_kind::sleep, mem_.state.wake_due);
  mem_.params = std::make_shared<const model::param_map>(std::move(outputs));
  mem_.state.has_params = params_changed_ = true;
  if (!failure.empty())
    return fail_at_once(text, failure);
  note(model::log_level::info, text);
  succeed();
}

bool step_processor::cancel_approval(const terminate_run& /*how*/) {
  erase_row(open_approval_key(mem_.id));
  return false;
}

} // namespace tutti::engine
