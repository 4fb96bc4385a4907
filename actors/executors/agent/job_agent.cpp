#include "actors/executors/agent/job_agent.hpp"

#include "actors/executors/files/log_archive.hpp"
#include "actors/executors/scheduler/job_words.hpp"
#include "runtime/base/job_lease.hpp"
#include "runtime/base/log.hpp"
#include "runtime/base/overload.hpp"

#include <fmt/core.h>

#include <algorithm>

// This directory is the executor's side of remote execution; executors/pool is the members' side.
//
// This file is the core of an executor node, which runs processes for a cluster but stores no
// shards. The agent starts the jobs that members request, and repeats the report of each end until
// the step says that it may be forgotten. Requests are repeated too, so one for a known job only
// causes a report.
//
// A job must not run twice. A request names the *session* (the process of this executor) that the
// step has committed, and only that session starts it. A later session only attaches to a process
// that has survived. Acknowledged heartbeats give the agent a lease. Without one it starts nothing,
// and the supervisors stop their processes before a member would give the jobs up and retry them
// elsewhere.
namespace tutti::actors {

namespace pool = jobs::pool;

namespace {

constexpr std::size_t forgotten_jobs_max = 10'000;
constexpr std::int64_t heartbeats_per_lease = 12;
constexpr std::int64_t heartbeat_interval_max_ms = 5000;
constexpr std::int64_t shutdown_heartbeat_interval_ms = 500;

engine::job_update job_lost_because(const std::string& uuid, std::string why, engine::time_ms now) {
  auto update = lost_job(uuid, now);
  update.message = std::move(why);
  return update;
}

} // namespace

job_agent::job_agent(pool::executor_info self, agent_host& host, worker::job_runner& runner)
  : self_(std::move(self)),
    host_(host),
    runner_(runner),
    places_({.slots = self_.slots, .capacity = self_.capacity(), .labels = self_.labels},
            self_.gpus),
    forgotten_(1, forgotten_jobs_max) {
  for (const auto& uuid : runner_.live_jobs()) {
    const auto allocated = runner_.allocation_of(uuid);
    survivors_[uuid] = model::amounts_of(allocated);
    places_.restore(uuid, allocated);
  }
}

// -- the lease ------------------------------------------------------------------------------------

// A member gives a job up after a whole lease without a heartbeat. With the default of 60 s, an
// acknowledged heartbeat lets this agent start and renew jobs for 15 s. A supervisor keeps its
// process for 30 s after the last renewal, which leaves 15 s to stop it before the job is retried.
bool job_agent::has_lease() const {
  return ack_ && host_.steady_ms() - ack_->sent_ms < ack_->lease_ms / 4;
}

void job_agent::on_connected() {
  ++self_.connection_count;
  starts_received_ = 0;
  exit_confirmed_ = false;
  tick();
}

std::int64_t job_agent::tick() {
  std::erase_if(survivors_, [this](const auto& survivor) {
    if (runner_.is_live(survivor.first))
      return false;
    places_.free(survivor.first);
    return true;
  });
  send_heartbeat();
  for (auto& [uuid, target] : jobs_)
    if (target.phase == job_phase::ended || !target.storage_obstacle.empty())
      report(uuid, target);
  auto interval_ms = (ack_ ? ack_->lease_ms : job_lease::base_ms) / heartbeats_per_lease;
  if (ack_ && ack_->is_single_node && ack_->lease_ms >= job_lease::base_ms) {
    // The jobs should survive a restart of a single node. So heartbeats are sent twice as often,
    // and the processes are renewed for a short while even without an acknowledgement.
    interval_ms /= 2;
    const auto age_ms = host_.steady_ms() - ack_->sent_ms;
    if (age_ms > 2 * heartbeat_interval_max_ms && age_ms < job_lease::single_node_renewal_ms)
      runner_.keep_alive();
  }
  return std::min(interval_ms,
                  shutting_down_ ? shutdown_heartbeat_interval_ms : heartbeat_interval_max_ms);
}

void job_agent::send_heartbeat() {
  runner_.set_draining(self_.draining || shutting_down_);
  pool::heartbeat beat{.info = self_,
                       .starts_received = starts_received_,
                       .sent_ms = host_.steady_ms()};
  beat.info.draining = self_.draining || shutting_down_ || !self_.problem.empty();
  // A member counts an unhealthy executor that disappears as lost. This one leaves on purpose, so
  // it stops reporting its problem.
  if (shutting_down_)
    beat.info.problem.clear();
  for (const auto& [uuid, amounts] : survivors_)
    beat.add_job(uuid, amounts);
  for (const auto& [uuid, target] : jobs_)
    if (target.phase != job_phase::ended && target.storage_obstacle.empty() && !target.is_parked)
      beat.add_job(uuid, target.amounts);
  host_.send({.body = std::move(beat)});
}

void job_agent::on_ack(const pool::heartbeat_ack& ack) {
  // After a long disconnection, give up the waiting jobs: their steps may have continued with other
  // attempts.
  if (ack_ && ack.sent_ms - ack_->sent_ms > ack_->lease_ms / 2)
    for (const auto& uuid : std::exchange(waiting_, {}))
      end_unstarted(jobs_.at(uuid),
                    job_lost_because(uuid,
                                     fmt::format("The executor [{}] was disconnected for too long",
                                                 self_.ref.name),
                                     host_.wall_time()));
  ack_ = ack;
  exit_confirmed_ = ack.may_exit;
  if (!has_lease())
    return;
  runner_.keep_alive();
  start_waiting();
}

void job_agent::begin_shutdown() {
  shutting_down_ = true;
  send_heartbeat();
}

void job_agent::evict_all(std::int64_t grace_ms) {
  eviction_grace_ms_ = grace_ms;
  for (const auto& uuid : std::exchange(waiting_, {}))
    end_unstarted(jobs_.at(uuid), evicted_job(uuid));
  for (auto& [uuid, target] : jobs_)
    stop(uuid, target);
}

engine::job_update job_agent::evicted_job(const std::string& uuid) const {
  const auto& name = self_.ref.name;
  auto update = lost_job(uuid, host_.wall_time());
  update.was_terminated = true;
  update.message
    = self_.pod_grant.empty() ? fmt::format(
        "The executor [{}] shut down, and the step did not finish within drain-timeout", name)
                              : fmt::format("The pod [{}] was told to stop", name);
  return update;
}

void job_agent::set_warm_usage(std::uint64_t count, std::uint64_t bytes) {
  self_.warm_count = count;
  self_.warm_bytes = bytes;
}

void job_agent::set_problem(std::string problem) {
  const auto has_changed = problem.empty() != self_.problem.empty();
  self_.problem = std::move(problem);
  if (has_changed)
    send_heartbeat();
}

// -- requests of members --------------------------------------------------------------------------

void job_agent::on_frame(pool::frame frame) {
  std::visit(overload{
               [this](pool::heartbeat_ack& body) { on_ack(body); },
               [this](pool::run_request& body) { on_run(std::move(body)); },
               [this](pool::forget_request& body) { on_forget(body.step_uuid); },
               [this](pool::confirm_request& body) {
                 runner_.confirm_external_id(body.step_uuid, body.seq);
               },
               [this](pool::drain_request& body) {
                 if (std::exchange(self_.draining, body.draining) != body.draining)
                   host_.save_draining(body.draining);
                 send_heartbeat();
               },
               [this](pool::log_request& body) { on_log_request(body); },
               [](auto& /*for members*/) {},
             },
             frame.body);
}

void job_agent::on_run(pool::run_request request) {
  // Session 0 marks a request that only looks for the job, and may not start it.
  starts_received_ += request.session != 0 ? 1 : 0;
  const auto uuid = request.order.job.step_uuid;
  if (const auto found = jobs_.find(uuid); found != jobs_.end()) {
    report(uuid, found->second);
    if (request.stop)
      stop(uuid, found->second);
    return;
  }
  // A cluster that was restored from a backup may ask for a job whose end it had recorded.
  if (forgotten_.is_finished(uuid))
    return report(uuid, {.step = request.order.step,
                         .phase = job_phase::ended,
                         .update = vanished_job(uuid, host_.wall_time())});
  // Without a lease the request may be stale. A current one is repeated.
  if (!has_lease())
    return;
  const auto has_run = runner_.has_record(uuid);
  // An error means that the disk could not tell whether the job has run. Starting it might run it
  // twice, so wait for the repeated request.
  if (!has_run)
    return;
  const auto& order = request.order;
  auto& added = jobs_[uuid];
  added = {.step = order.step, .amounts = order.job.needs.amounts()};
  if (*has_run) {
    // The job has a record here, so attach to its process or result instead of starting it.
    if (survivors_.erase(uuid) == 0 && runner_.is_live(uuid))
      places_.restore(uuid, runner_.allocation_of(uuid));
    places_.take(uuid, order.job.needs);
    if (const auto attached = runner_.attach(uuid); !attached)
      log::warning("job-not-attached", {{"why", attached.error().message}});
    runner_.keep_alive();
    if (request.stop || eviction_grace_ms_)
      stop(uuid, added);
  } else if (request.stop) {
    end_unstarted(added, unstarted_job(uuid, host_.wall_time()));
  } else if (eviction_grace_ms_) {
    end_unstarted(added, evicted_job(uuid));
  } else if (request.session != self_.ref.session) {
    end_unstarted(added, job_lost_because(uuid,
                                          fmt::format("The executor [{}] has no record of the "
                                                      "process; it may have restarted",
                                                      self_.ref.name),
                                          host_.wall_time()));
  } else if (!request.credentials.failure.empty()) {
    auto failure = unfit_job(uuid, {ec::unavailable, request.credentials.failure},
                             host_.wall_time());
    if (!request.credentials.failure_reason.empty())
      failure.reason = request.credentials.failure_reason;
    end_unstarted(added, std::move(failure));
  } else {
    added.phase = job_phase::waiting;
    added.request = std::move(request);
    waiting_.push_back(uuid);
    start_waiting();
  }
}

void job_agent::stop(const std::string& uuid, job& target) {
  if (target.phase == job_phase::waiting) {
    std::erase(waiting_, uuid);
    end_unstarted(target, unstarted_job(uuid, host_.wall_time()));
  } else if (target.phase == job_phase::running) {
    // It fails if the job has ended meanwhile, whose report is then on its way.
    (void)runner_.terminate(uuid, eviction_grace_ms_.value_or(-1));
  }
}

void job_agent::on_forget(const std::string& uuid) {
  forgotten_.finish(uuid);
  const auto found = jobs_.find(uuid);
  if (found == jobs_.end())
    return;
  found->second.forgotten = true;
  stop(uuid, found->second);
  if (found->second.phase != job_phase::ended)
    return;
  host_.erase(uuid);
  jobs_.erase(found);
}

void job_agent::on_log_request(const pool::log_request& request) {
  pool::log_response response{.node = request.node, .number = request.number};
  if (auto piece = host_.read_log(request.step_uuid, request.of_stderr, request.offset,
                                  request.limit))
    response.piece = std::move(*piece);
  host_.send({.body = std::move(response)});
}

// -- jobs -----------------------------------------------------------------------------------------

void job_agent::start_waiting() {
  for (auto at = waiting_.begin(); at != waiting_.end() && has_lease();) {
    auto& next = jobs_.at(*at);
    const auto& needs = next.request->order.job.needs;
    const auto gpus = places_.gpus_for(*at, needs.gpus);
    const auto lease_ms = job_lease::on_executor(next.request->order.job.lease_ms, ack_->lease_ms);
    const auto started = gpus && jobs::can_run(needs, places_.own(true))
                           ? host_.launch(*next.request, *gpus, job_lease::grace_period(lease_ms),
                                          ack_->login_required)
                           : error{ec::overloaded, {}};
    if (!started && started.error().code == ec::overloaded) {
      ++at;
      continue;
    }
    if (started) {
      places_.take(*at, needs, std::nullopt, *gpus);
      next.phase = job_phase::running;
      next.request.reset();
    } else {
      end_unstarted(next, unfit_job(*at, started.error(), host_.wall_time()));
    }
    at = waiting_.erase(at);
  }
}

void job_agent::end_unstarted(job& target, engine::job_update update) {
  target.phase = job_phase::ended;
  target.request.reset();
  target.update = std::move(update);
  report(target.update->step_uuid, target);
}

void job_agent::on_update(engine::job_update update) {
  const auto uuid = update.step_uuid;
  const auto found = jobs_.find(uuid);
  if (found == jobs_.end() || found->second.phase != job_phase::running)
    return;
  auto& target = found->second;
  if (update.phase == engine::job_update::phase_type::started && update.logs)
    return report_output(target, std::move(update));
  if (update.process)
    update.process->executor = self_.ref.name;
  // A job that the eviction has stopped counts as lost, whatever it returned, because it has not
  // done all of its work.
  if (eviction_grace_ms_ && update.was_terminated) {
    update.phase = engine::job_update::phase_type::lost;
    update.message = evicted_job(uuid).message;
    update.files = {};
  }
  target.update = std::move(update);
  const auto& latest = *target.update;
  if (latest.is_storing)
    return release_slot(uuid, target, latest.message);
  if (!pool::is_final(latest)) {
    report(uuid, target);
    return set_parked(uuid, target, latest.is_parked);
  }
  target.phase = job_phase::ended;
  // The run directory is about to be removed, also that of a job that has never started.
  if (!latest.logs)
    target.update->logs = archive_log_tail(logs_of(uuid));
  places_.free(uuid);
  report(uuid, target);
  if (target.forgotten)
    on_forget(uuid);
  start_waiting();
}

/// A *driver* is the process of a dynamic workflow. While it only waits, it may be *parked*: it
/// keeps running, but holds no slot. A driver that is no longer parked takes a slot again, even if
/// none is free.
void job_agent::set_parked(const std::string& uuid, job& driver, bool is_parked) {
  if (std::exchange(driver.is_parked, is_parked) == is_parked)
    return;
  driver.amounts = {};
  if (is_parked)
    places_.free(uuid);
  else
    places_.adopt(uuid);
  send_heartbeat();
  start_waiting();
}

void job_agent::release_slot(const std::string& uuid, job& target, const std::string& obstacle) {
  if (target.storage_obstacle == obstacle)
    return;
  target.storage_obstacle = obstacle;
  places_.free(uuid);
  report(uuid, target);
  send_heartbeat();
  start_waiting();
}

void job_agent::report(const std::string& uuid, const job& target) {
  host_.send(
    {.body = pool::job_report{.step = target.step, .step_uuid = uuid, .update = target.update}});
}

/// Passes on an update of the `log_saver`, with the end of the log in case this executor is lost.
void job_agent::report_output(const job& target, engine::job_update update) {
  const auto uuid = update.step_uuid;
  update.is_parked = target.is_parked;
  host_.send({.body = pool::job_report{.step = target.step,
                                       .step_uuid = uuid,
                                       .update = std::move(update),
                                       .log_tail = archive_log_tail(logs_of(uuid))}});
}

log_reader job_agent::logs_of(const std::string& uuid) {
  return std::bind_front(&agent_host::read_log, &host_, uuid);
}

} // namespace tutti::actors
