#include "actors/executors/scheduler/credential_runner.hpp"

#include "actors/executors/scheduler/account_key.hpp"
#include "runtime/base/failure_reasons.hpp"

#include <unistd.h>

// Wraps the job runner, and delays the launch of a job until its sandbox is planned and its secrets
// are resolved. Both may wait for other nodes or a directory service, so they happen off the
// scheduler's thread. Meanwhile the job counts as launched: it holds its slot, can be terminated,
// and is not started twice by a repeated request. The wait is deducted from its lease, so it cannot
// start after other nodes have given it up.
namespace tutti::actors {

namespace {

/// @pre the sandbox of `spec` is set
void prepend_default_variables(worker::job_spec& spec, engine::default_environment defaults) {
  const auto switches_account = spec.sandbox && spec.sandbox->uid >= 0;
  apply_account_secret(defaults, switches_account ? static_cast<std::uint32_t>(spec.sandbox->uid)
                                                  : ::geteuid());
  spec.env.insert(spec.env.begin(), defaults.begin(), defaults.end());
}

} // namespace

status credential_runner::launch_for(const engine::entity_id& step,
                                     const engine::credential_order& order,
                                     const model::job_isolation& isolation, worker::job_spec spec) {
  // Most jobs need nothing that may block, and are launched directly.
  const auto plans_aside = sandboxes_.may_wait(isolation);
  engine::credential_request request{
    .step = step, .step_uuid = spec.step_uuid, .order = order, .is_local = true};
  if (auto defaults = plans_aside ? std::nullopt : defaults_without_lookup(request)) {
    spec.sandbox = TUTTI_TRY(sandboxes_.plan(isolation));
    prepend_default_variables(spec, std::move(*defaults));
    return launch(std::move(spec));
  }
  const auto uuid = spec.step_uuid;
  // Check for a known job before any lookup: a job that already runs must not fail because its
  // secret or its user has been deleted since.
  if (knows(uuid))
    return attach(uuid);
  {
    const std::lock_guard guard{lock_};
    waiting_.emplace(uuid, waiting_job{std::move(spec), std::chrono::steady_clock::now()});
  }
  auto plan = [self = shared_from_this(), request = std::move(request), isolation] {
    if (self->is_waiting(request.step_uuid))
      self->on_planned(request, self->sandboxes_.plan(isolation));
  };
  if (plans_aside)
    sandboxes_.call_aside(std::move(plan));
  else
    plan();
  return unit{};
}

status credential_runner::attach(std::string step_uuid) {
  if (is_waiting(step_uuid))
    return unit{};
  return inner_->attach(std::move(step_uuid));
}

bool credential_runner::knows(const std::string& step_uuid) const {
  return is_waiting(step_uuid) || inner_->knows(step_uuid);
}

result<bool> credential_runner::has_record(const std::string& step_uuid) const {
  return is_waiting(step_uuid) ? result<bool>{true} : inner_->has_record(step_uuid);
}

status credential_runner::terminate(const std::string& step_uuid, std::int64_t grace_ms) {
  const std::lock_guard guard{lock_};
  if (waiting_.erase(step_uuid) == 0)
    return inner_->terminate(step_uuid, grace_ms);
  refuse(step_uuid, {ec::unavailable, "ended before it was started"});
  return unit{};
}

std::optional<engine::default_environment>
credential_runner::defaults_without_lookup(const engine::credential_request& request) const {
  return source_->is_needed(request.order) ? std::nullopt : source_->defaults_for(request);
}

bool credential_runner::is_waiting(const std::string& uuid) const {
  const std::lock_guard guard{lock_};
  return waiting_.contains(uuid);
}

/// The sandbox is planned; resolve the credentials next. The plan travels with the callback instead
/// of being stored in `waiting_`. A late result may meet a later request for the same job, which
/// must not start without its sandbox.
void credential_runner::on_planned(engine::credential_request request, result<sandbox> planned) {
  const auto uuid = request.step_uuid;
  if (!planned)
    return on_resolved(uuid, {}, planned.error());
  if (auto defaults = defaults_without_lookup(request))
    return on_resolved(uuid, std::move(*planned),
                       engine::credentials{.defaults = std::move(*defaults)});
  source_->resolve(std::move(request),
                   [self = shared_from_this(), uuid,
                    plan = std::move(*planned)](result<engine::credentials> found) {
                     self->on_resolved(uuid, plan, std::move(found));
                   });
}

void credential_runner::on_resolved(const std::string& uuid, sandbox planned,
                                    result<engine::credentials> found) {
  // The lock is held during the launch, so that the job is always either in `waiting_` or known to
  // the inner runner.
  const std::lock_guard guard{lock_};
  auto job = waiting_.extract(uuid);
  if (!job)
    return;
  if (const auto ok = found ? begin(std::move(job.mapped()), std::move(planned), std::move(*found))
                            : found.error();
      !ok)
    refuse(uuid, ok.error());
}

status credential_runner::begin(waiting_job job, sandbox planned, engine::credentials with) {
  // The lease counts from the launch request, because other nodes may give the job up when it has
  // run out. With less than half of it left, the job does not start.
  if (auto& lease_ms = job.spec.limits.lease_ms; lease_ms != 0) {
    const auto waited_ms = (std::chrono::steady_clock::now() - job.since)
                           / std::chrono::milliseconds{1};
    if (waited_ms > lease_ms / 2)
      return error{
        ec::unavailable,
        "The user lookup or the credentials took too long to start the job on this node"};
    lease_ms -= waited_ms;
  }
  job.spec.sandbox = std::move(planned);
  prepend_default_variables(job.spec, std::move(with.defaults));
  job.spec.secrets = {std::move(with.variables), std::move(with.files), std::move(with.masked),
                      std::move(with.masked_names)};
  return inner_->launch(std::move(job.spec));
}

void credential_runner::refuse(const std::string& uuid, const error& why) const {
  on_end_(uuid,
          worker::job_ended{{.how = worker::job_result::outcome::refused_to_start,
                             .message = why.message,
                             .reason = std::string{why.reason.empty() ? failure_reason::start_failed
                                                                      : why.reason}}});
}

} // namespace tutti::actors
