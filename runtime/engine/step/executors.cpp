#include "runtime/engine/job/notebook.hpp"
#include "runtime/engine/step/processor.hpp"
#include "runtime/model/step_types/descriptor.hpp"

// The executors of attempts, behind one interface. The descriptor of a step type names its
// executor; the rest of the processor does not know which one runs.
namespace tutti::engine {

using model::step_types::executor_kind;

/// An operation that does not apply is null.
struct step_processor::executor {
  void (step_processor::*start)() = nullptr;
  /// The timer `sleep` has fired while the attempt is STARTING or RUNNING.
  void (step_processor::*on_timer)() = nullptr;
  /// The shard has a new leader, and the attempt has work outside.
  void (step_processor::*resume)() = nullptr;
  /// Stops the work. Returns true if the executor ends the attempt once the work has stopped.
  bool (step_processor::*cancel)(const terminate_run& how) = nullptr;
};

step_processor::executor step_processor::executor_of(executor_kind kind) {
  using self = step_processor;
  switch (kind) {
    case executor_kind::immediate:
      return {.start = &self::run_nothing};
    case executor_kind::timer:
      return {.start = &self::begin_sleep, .on_timer = &self::succeed};
    case executor_kind::process:
      return {&self::start_process, &self::on_process_timer, &self::resume_process,
              &self::cancel_process};
    case executor_kind::pod:
      return {.start = &self::begin_pod, .resume = &self::resume_pod, .cancel = &self::cancel_pod};
    case executor_kind::http:
      return {&self::begin_calls, &self::on_call_timer, &self::resume_call, &self::cancel_call};
    case executor_kind::worker:
      return {&self::begin_worker_job, &self::on_worker_timer, &self::resume_worker_job,
              &self::cancel_worker_job};
    case executor_kind::foreach_loop:
      return {.start = &self::begin_foreach, .cancel = &self::cancel_children};
    case executor_kind::while_loop:
      return {.start = &self::begin_while, .cancel = &self::cancel_children};
    case executor_kind::approval:
      return {.start = &self::begin_approval,
              .on_timer = &self::on_approval_timer,
              .cancel = &self::cancel_approval};
    case executor_kind::child_run:
      return {.start = &self::begin_child, .cancel = &self::cancel_children};
  }
  return {};
}

/// A process type may have started a pod or, for a mail hook, a request instead.
executor_kind step_processor::active_executor() const {
  if (mem_.state.pod)
    return executor_kind::pod;
  if (mem_.state.http)
    return executor_kind::http;
  const auto* type = model::step_types::find(mem_.definition().type);
  return type ? type->executor : executor_kind::immediate;
}

/// Whether a process type runs in a pod. @pre the type has a descriptor
bool step_processor::chooses_pod() const {
  const auto& type = *model::step_types::find(mem_.definition().type);
  return (type.prefers_pod && ctx_.options->kubernetes)
         || (type.make_command != nullptr && mem_.params && mem_.params->contains("kubernetes"));
}

void step_processor::begin_work() {
  // Permits may arrive while an attempt that was stopped cancels its external work.
  if (is_cancelling())
    return;
  move(model::step_status::starting);
  const auto* type = model::step_types::find(mem_.definition().type);
  if (!type)
    return internal_failure({ec::internal, "step " + to_string(mem_.id) + " has the type "
                                             + std::string{to_string(mem_.definition().type)}
                                             + ", which this version cannot run"});
  (this->*executor_of(chooses_pod() ? executor_kind::pod : type->executor).start)();
}

void step_processor::on_wake() {
  const auto current = mem_.state.state.status;
  if (current != model::step_status::running && current != model::step_status::starting)
    return;
  mem_.state.wake_due = 0;
  if (const auto on_timer = executor_of(active_executor()).on_timer)
    (this->*on_timer)();
}

/// Only work outside needs to be resumed: everything else waits for a row. The process executor
/// also sends this when it has capacity for a job that it rejected.
void step_processor::on(const resume_entity& /*request*/) {
  if (!mem_.state.external || over())
    return;
  if (const auto resume = executor_of(active_executor()).resume)
    (this->*resume)();
}

bool step_processor::cancel_work(const terminate_run& how) {
  const auto cancel = executor_of(active_executor()).cancel;
  return cancel && (this->*cancel)(how);
}

void step_processor::run_nothing() {
  move(model::step_status::running);
  succeed();
}

void step_processor::start_process() {
  if (model::step_types::find(mem_.definition().type)->prefers_pod)
    if (const auto allowed = check_local_notebook(mem_, *ctx_.options); !allowed)
      return fail_at_once(allowed.error().message);
  inherit_external_id();
  if (!broken_ && check_external_id())
    begin_shell();
}

void step_processor::on_process_timer() {
  changed_ = true;
  order_job_again();
}

bool step_processor::cancel_process(const terminate_run& how) {
  if (!mem_.state.external)
    return false;
  mem_.state.ending = how;
  if (!is_cancelling())
    end_job();
  else if (how.kind == stop_kind::kill)
    finish_cancel_job("the step was killed");
  return true;
}

bool step_processor::cancel_pod(const terminate_run& how) {
  if (!mem_.state.external)
    return false;
  mem_.state.ending = how;
  remove_pod();
  return true;
}

bool step_processor::cancel_call(const terminate_run& /*how*/) {
  drop_call();
  return false;
}

bool step_processor::cancel_worker_job(const terminate_run& how) {
  if (!mem_.state.external)
    return false;
  mem_.state.ending = how;
  stop_worker_job();
  return true;
}

bool step_processor::cancel_children(const terminate_run& how) {
  if (!has_children())
    return false;
  mem_.state.ending = how;
  end_children(how);
  return true;
}

} // namespace tutti::engine
