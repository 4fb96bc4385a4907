#include "actors/executors/kubernetes/pods.hpp"
#include "actors/executors/pool/pool_handle.hpp"
#include "actors/executors/process/isolation/node_isolation.hpp"
#include "actors/executors/scheduler/credential_runner.hpp"
#include "actors/executors/scheduler/executor.hpp"
#include "actors/executors/scheduler/job_words.hpp"
#include "actors/node/blobs/blob_part.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/executors/executor_port.hpp"
#include "actors/node/executors/pod_admission.hpp"
#include "actors/node/file_part.hpp"
#include "actors/node/hooks/mail_attachments.hpp"
#include "actors/node/hooks/mail_setup.hpp"
#include "actors/node/inputs/step_input_reader.hpp"
#include "actors/node/kubernetes_place.hpp"
#include "actors/node/monitoring/deadline_checker.hpp"
#include "actors/node/node.hpp"
#include "actors/node/proxy_settings.hpp"
#include "actors/node/remote_dispatch.hpp"
#include "actors/node/runner_setup.hpp"
#include "actors/node/security/credential_part.hpp"
#include "actors/node/settings/settings_part.hpp"
#include "actors/node/sources/check_jobs.hpp"
#include "config/options/machine.hpp"
#include "runtime/jobs/room.hpp"

#include <caf/send.hpp>

#include <algorithm>

// The part of `node` that wires up everything that executes jobs on a member. A process job passes
// from the job scheduler through the credential runner (secrets and sandbox) and the staging runner
// (files) to the process runner. Beside those are the pool of executor nodes, the actor for pods,
// and the client for HTTP steps and mail. Results return as messages to the step, wherever its
// shard is led by then: `teller` forwards them to another node if leadership has moved.
namespace tutti::actors {

namespace {

bool stores_member_logs(const node& member) {
  return !member.settings().current().blob_store.empty();
}

files::log_policy log_policy_of(node& member) {
  const auto& settings = member.settings();
  const auto is_failing = [&member] { return member.blob_store().is_unusable(); };
  const auto has_expired = [&settings](std::int64_t time) {
    return time < settings.step_log_cutoff_time();
  };
  return {.deferred = std::make_shared<files::deferred_logs>(files::deferred_logs::dependencies{
            .directory = std::filesystem::path{settings.current().data} / "deferred-logs",
            .blobs = member.blobs(),
            // Below twice the reserve, the node may start to delete other logs. Stop deferring
            // before that.
            .reserve_bytes = 3 * settings.current().reserve_disk_bytes,
            .now = wall_ms,
            .is_ready = [&member, is_failing] { return member.serving() && !is_failing(); },
            .has_expired = has_expired}),
          .is_store_failing = is_failing,
          .may_use_store = [&member] { return stores_member_logs(member); },
          // The rows of a single node would be lost together with its files.
          .saves_running_logs = [&member] { return member.cluster() != nullptr; }};
}

} // namespace

void node::start_executor() {
  executor_deps work;
  sandbox_source sandboxes;
  sandboxes.plan = [this](const auto& job) { return isolation_->plan(job, login_required()); };
  sandboxes.may_wait = [this](const auto& job) {
    return isolation_->plan_may_wait(job, login_required());
  };
  sandboxes.call_aside = std::bind_front(&credential_part::call_aside, credentials_);
  check_jobs_ = std::make_shared<check_jobs>();
  file_part_ = std::make_shared<file_part>(
    options_, static_cast<std::size_t>(std::clamp<std::int64_t>(options_.process_slots, 4, 32)),
    file_part::connections{runner_, blobs(), input_locator_of(*this), sandboxes.plan,
                           [this](engine::job_update update) {
                             if (!check_jobs_->take_update(update))
                               caf::anon_send(executor_, wire::job_news{std::move(update)});
                           },
                           log_policy_of(*this)});
  check_jobs_->open(file_part_->runner(), sandboxes.plan,
                    {.open_file_soft_max = options_.job_open_files});
  work.credentials = std::make_shared<credential_runner>(
    file_part_->runner(), credentials_, std::move(sandboxes),
    [this](const std::string& uuid, const worker::job_event& event) {
      caf::anon_send(executor_, wire::job_news{to_update(uuid, event, wall_ms())});
    });
  work.runner = work.credentials;
  work.shards = shards_;
  work.peer = [map = map_](engine::shard_no shard) { return map->keeper(shard); };
  work.now = wall_ms;
  work.cleaner = cleaner_;
  work.slots = slots_;
  // A queued job takes about three times the bytes of its script and params, so the queue gets only
  // a small part of the memory for backlogs.
  work.queue_max_bytes = static_cast<std::size_t>(
    ::tutti::config::plan_memory(::tutti::config::memory_of_machine()).backlog_bytes / 16);
  work.room = room_of(options_, *isolation_);
  work.gpus = *gpus_of(options_);
  work.limits = job_limits_of(options_);
  if (cluster_)
    cluster_->wire_up(work);
  start_pods(work);
  start_caller(work);
  deadlines_ = std::make_shared<deadline_checker>(*this, teller(work));
  step_inputs_ = std::make_shared<step_input_reader>(*this, options_.python, teller(work));
  work.remote = std::make_shared<remote_dispatch>(caller_, pods_, deadlines_, step_inputs_,
                                                  teller(work));
  start_pool(work);
  executor_ = spawn_executor(*system_, std::move(work));
  pool_->open([to = executor_](pool_task task) {
    caf::anon_send(to, wire::pool_call{.task = std::move(task)});
  });
}

void node::start_pool(executor_deps& work) {
  pool_ = std::make_shared<pool_handle>();
  work.pool = {.node = id(),
               .expects_executors = !options_.executor_listen.empty(),
               .lease_ms = options_.executor_lease_ms,
               .login_required = [this] { return login_required(); },
               .credentials = credentials_,
               .post = std::bind_front(&pool_handle::post, pool_)};
  if (!cluster_)
    return;
  // A member stops running jobs itself only if its blob store is rejected. A store that merely
  // fails may do so for all members, and most steps do not need it.
  work.is_healthy = [this] { return !read_only() && !blobs_->rejection(); };
  work.pool.is_healthy = [this] { return can_serve_executors(*this); };
  cluster_->wire_up(pool_, work.pool);
}

/// A function that sends an event to a step, on whichever node leads the step's shard.
std::function<void(const engine::entity_id&, engine::message_ptr)>
node::teller(const executor_deps& work) const {
  return [peers = work.peers, map = map_, shards = shards_](const engine::entity_id& step,
                                                            engine::message_ptr event) {
    if (peers && peers->forward_event(step, event))
      return;
    caf::anon_send(map->keeper(engine::shard_of(step, shards)),
                   wire::request{step, std::move(event), 0});
  };
}

void node::start_pods(const executor_deps& work) {
  const auto tell = teller(work);
  remote::pods_deps deps;
  deps.place = kubernetes_of(options_, real_surroundings());
  if (deps.place.api.empty())
    return;
  remote::http_limits limits;
  limits.in_flight_max = limits.streams_max = files_.kubernetes_calls;
  deps.client = std::make_shared<remote::http_client>(limits);
  // One stream is left for the watch.
  deps.log_reads_max = limits.streams_max - 1;
  deps.tell = tell;
  if (!options_.blob_store.empty())
    deps.log_store = {.directory = file_part_->runner()->staging_dir(),
                      .max_bytes = options_.step_log_max_bytes,
                      .blobs = blobs(),
                      .deferred = file_part_->deferred_logs(),
                      .is_enabled = [this] { return stores_member_logs(*this); },
                      .is_failing = [this] { return blobs_->is_unusable(); },
                      .call_aside = std::bind_front(&file_part::call_for_upload, file_part_)};
  deps.credentials = credentials_;
  deps.issue_pod_token = std::bind_front(&issue_pod_token, std::cref(*this), credentials_);
  if (work.peers)
    deps.leads = std::bind_front(&job_peers::leads, work.peers);
  deps.now = wall_ms;
  pods_ = remote::spawn_pods(*system_, std::move(deps));
}

void node::start_caller(const executor_deps& work) {
  remote::caller_options calls;
  calls.credentials = credentials_;
  calls.proxy = proxy_of(options_);
  calls.hosts = ::tutti::config::http_step_hosts_of(options_);
  calls.mail = mail_settings_of(options_);
  calls.compose_mail = [this](const engine::entity_id& hook, const engine::mail_draft& draft) {
    return compose_with_attachments(*this, hook, draft);
  };
  calls.connect_timeout_ms = options_.http_step_connect_timeout_ms;
  calls.timeout_ms = options_.http_step_timeout_ms;
  calls.answer_max = static_cast<std::size_t>(options_.http_step_answer_max);
  calls.limits.in_flight_max = files_.http_calls;
  calls.limits.streams_max = 0;
  calls.limits.per_host_max = static_cast<std::size_t>(options_.http_step_calls_per_host);
  calls.limits.queued_max = static_cast<std::size_t>(options_.http_step_queue_max);
  if (work.peers)
    calls.leads = std::bind_front(&job_peers::leads, work.peers);
  caller_ = std::make_shared<remote::http_caller>(std::move(calls), teller(work));
}

} // namespace tutti::actors
