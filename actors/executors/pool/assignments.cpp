#include "actors/executors/pool/executor_pool.hpp"
#include "runtime/base/log.hpp"
#include "runtime/engine/rules/job/process_spec.hpp"

#include <fmt/core.h>

#include <algorithm>

// The part of `executor_pool` that follows the jobs of the steps that this node leads. A *grant*
// reserves a free slot of an executor for this node. The slot is then *proposed* to a waiting step.
// The step commits the executor and requests the launch, and only then is the job sent, so a new
// leader knows where to look for it. An *assignment* tracks one job through all of this; it has an
// `order` from the launch request on.
//
// Frames can be lost, so the request is repeated with backoff, and immediately when the executor's
// connection changes, until the job has ended. Once the executor has accepted the job, the request
// only finds it and cannot start it. A job is reported as lost after its executor has been silent
// for a whole lease, by which time its supervisor has stopped the process.
namespace tutti::actors {

namespace pool = jobs::pool;

namespace {

constexpr std::int64_t request_backoff_min_ms = 2000;
constexpr std::int64_t request_backoff_max_ms = 30'000;

/// Reduces a job to what an executor needs to find it and to store its logs. This frees the script
/// and params, and marks the job as one that must not be started.
void drop_job_content(engine::launch_job& job) {
  engine::launch_job reference;
  reference.step_uuid = std::move(job.step_uuid);
  reference.needs = std::move(job.needs);
  reference.credentials = std::move(job.credentials);
  reference.lease_ms = job.lease_ms;
  reference.find_only = true;
  job = std::move(reference);
}

} // namespace

/// Proposes the slot to the step of the next job that fits. False if there is none.
bool executor_pool::assign(const pool::slot_grant& grant) {
  const auto order = scheduler_.reaches_majority() ? scheduler_.take_job(grant) : std::nullopt;
  if (!order)
    return false;
  auto& job = assignments_[order->job.step_uuid];
  return_grant(job);
  job = {.executor = grant.executor, .grant = grant, .since_ms = now_ms_};
  engine::job_update proposal;
  proposal.step_uuid = order->job.step_uuid;
  proposal.phase = engine::job_update::phase_type::placed;
  proposal.dispatch_count = order->job.dispatch_count;
  proposal.executor = grant.executor;
  scheduler_.update_step(order->step, proposal);
  return true;
}

void executor_pool::on_grants(jobs::node_no from, const std::vector<pool::slot_grant>& grants) {
  pool::demand_report response;
  for (const auto& grant : grants)
    if (!assign(grant))
      response.unused.push_back(grant);
  if (response.unused.empty())
    return;
  // Return the unused grants with a new demand. Omit the lanes (groups of jobs with the same needs)
  // that fit those grants: their jobs cannot be taken yet, and would be granted slots endlessly.
  response.lanes = own_demand();
  std::erase_if(response.lanes, [&](const pool::slot_demand& lane) {
    return std::ranges::any_of(response.unused,
                               [&](const auto& grant) { return pool::fits(lane.what, grant); });
  });
  send_to_member(from, {.body = std::move(response)});
}

void executor_pool::return_grant(assignment& job) {
  auto grant = std::exchange(job.grant, std::nullopt);
  if (!grant)
    return;
  slots_.release(grant->executor.id, grant->number);
  const auto found = routes_.find(grant->executor.id);
  if (found != routes_.end() && found->second.info.node != deps_.node)
    send_to_member(found->second.info.node,
                   {.body = pool::demand_report{own_demand(), {std::move(*grant)}}});
}

bool executor_pool::launch(jobs::launch_order& order) {
  const auto found = assignments_.find(order.job.step_uuid);
  // The step has committed another executor than the proposed one, or none, so free that slot.
  if (found != assignments_.end() && order.job.executor != found->second.executor) {
    return_grant(found->second);
    assignments_.erase(found);
  }
  if (!order.job.executor)
    return false;
  auto& job = assignments_[order.job.step_uuid];
  job = {.executor = *order.job.executor, .grant = std::move(job.grant), .since_ms = now_ms_};
  if (order.job.find_only) {
    drop_job_content(order.job);
  } else if (!order.job.long_ranges.empty()) {
    order.job.params_json = engine::all_params_json(order.job);
    order.job.long_ranges = {};
  }
  job.order = std::move(order);
  request(job);
  return true;
}

bool executor_pool::terminate(const std::string& step_uuid) {
  const auto found = assignments_.find(step_uuid);
  if (found == assignments_.end() || !found->second.order)
    return false;
  auto& job = found->second;
  job.stop = true;
  job.backoff_ms = 0;
  drop_job_content(job.order->job);
  request(job);
  return true;
}

bool executor_pool::confirm_external_id(const std::string& step_uuid, std::int64_t seq) {
  const auto found = assignments_.find(step_uuid);
  if (found != assignments_.end())
    send_to_executor({found->second.executor.id, pool::confirm_request{step_uuid, seq}});
  return found != assignments_.end();
}

bool executor_pool::forget(const std::string& step_uuid) {
  const auto removed = assignments_.extract(step_uuid);
  if (!removed)
    return false;
  auto& job = removed.mapped();
  if (!job.accepted)
    return_grant(job);
  send_to_executor({job.executor.id, pool::forget_request{step_uuid}});
  return job.order.has_value();
}

void executor_pool::request(assignment& job) {
  const auto found = routes_.find(job.executor.id);
  if (job.ended || found == routes_.end() || !scheduler_.reaches_majority())
    return;
  job.sent_through = {found->second.info.node, found->second.info.link};
  job.backoff_ms = std::clamp(2 * job.backoff_ms, request_backoff_min_ms, request_backoff_max_ms);
  job.next_request_ms = now_ms_ + job.backoff_ms;
  send_to_executor(
    {job.executor.id,
     pool::run_request{.order = *job.order,
                       .session = job.order->job.find_only ? 0 : job.executor.session,
                       .stop = job.stop,
                       .grant = job.grant ? job.grant->number : 0}});
}

void executor_pool::on_report(std::uint64_t executor, pool::job_report report) {
  // After a change of leader, a report may be about a job without an entry. Add one, so that the
  // step's response, such as `forget`, finds the executor.
  const assignment reported{.executor = {.id = executor}, .since_ms = now_ms_};
  auto& job = assignments_.try_emplace(report.step_uuid, reported).first->second;
  if (job.executor.id != executor)
    return;
  if (!std::exchange(job.accepted, true) && job.order)
    drop_job_content(job.order->job);
  job.grant.reset();
  if (report.log_tail)
    job.log_tail = std::move(*report.log_tail);
  if (!report.update)
    return;
  job.ended = job.ended || pool::is_final(*report.update);
  // Each repeated request makes the executor report "started" again. Pass that on only if it is
  // new.
  const auto is_repeated = report.update->phase == engine::job_update::phase_type::started
                           && !report.update->logs && std::exchange(job.started, true)
                           && !report.update->external_id && !report.update->is_storing;
  if (!is_repeated)
    scheduler_.update_step(report.step, *report.update);
}

void executor_pool::review_assignments() {
  for (auto at = assignments_.begin(); at != assignments_.end();) {
    auto& job = at->second;
    // An entry is dropped when this node no longer leads the step. One without a launch request,
    // such as a proposal that the step never accepted, is dropped after a timeout.
    const auto is_obsolete = job.order
                               ? !scheduler_.still_leads(*job.order)
                               : now_ms_ - job.since_ms > pool::slot_allocator::grant_timeout_ms;
    if (job.order && !job.ended && !is_obsolete)
      review(job);
    at = is_obsolete ? assignments_.erase(at) : std::next(at);
  }
}

void executor_pool::give_up(const std::string& step_uuid) {
  const auto found = assignments_.find(step_uuid);
  if (found != assignments_.end() && found->second.order && !found->second.ended)
    report_lost(found->second,
                fmt::format("The executor [{}] has exited", found->second.executor.name));
}

void executor_pool::report_lost(assignment& job, std::string why) {
  log::warning("executor-job-lost",
               {{"executor", job.executor.name}, {"step", to_string(job.order->step)}});
  engine::job_update lost;
  lost.step_uuid = job.order->job.step_uuid;
  lost.phase = engine::job_update::phase_type::lost;
  lost.time = scheduler_.wall_time();
  lost.message = std::move(why);
  lost.logs = std::move(job.log_tail);
  job.ended = true;
  scheduler_.update_step(job.order->step, lost);
}

/// Reports the job as lost if its executor has been silent for a whole lease. Otherwise repeats the
/// request if it is due, or if the executor has a new connection.
void executor_pool::review(assignment& job) {
  const auto found = routes_.find(job.executor.id);
  const auto* known = found == routes_.end() ? nullptr : &found->second;
  if (known)
    job.since_ms = known->heard_ms;
  // The option may have changed since the job recorded its lease. The executor renews by the new
  // one.
  const auto lease_ms = std::max(job.order->job.lease_ms, deps_.lease_ms);
  if (now_ms_ - std::max(job.since_ms, listening_since_ms_) > lease_ms)
    return report_lost(job, fmt::format("The executor [{}] was unreachable for {} s",
                                        job.executor.name, lease_ms / 1000));
  if (!known || !known->connected)
    return;
  if (job.sent_through != std::pair{known->info.node, known->info.link}) {
    job.backoff_ms = 0;
    request(job);
  } else if (now_ms_ >= job.next_request_ms) {
    request(job);
  }
}

} // namespace tutti::actors
