#include "actors/node/executors/executor_process.hpp"

#include "actors/api/version.hpp"
#include "actors/executors/agent/delivered_credentials.hpp"
#include "actors/executors/files/log_archive.hpp"
#include "actors/executors/process/isolation/node_isolation.hpp"
#include "actors/executors/process/job_cgroups.hpp"
#include "actors/executors/scheduler/credential_runner.hpp"
#include "actors/executors/scheduler/job_words.hpp"
#include "actors/node/executors/executor_health.hpp"
#include "actors/node/file_part.hpp"
#include "actors/node/runner_setup.hpp"
#include "actors/transport/sockets/readiness.hpp"
#include "runtime/base/list_text.hpp"
#include "runtime/base/log.hpp"
#include "runtime/model/stored.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <iostream>

// This directory has both ends of the connection between executors and members: the executor's
// process, and the member's port that serves it.
//
// This file assembles an executor node, or the executor inside a step's pod. It has the same
// process runner, sandboxes and file staging as a member, but no store and no actors: blobs and the
// API are reached over the link to a member. `job_agent` decides what to run, and this class is its
// host. All their state belongs to the link's thread, to which the runners post their updates.
//
// The class also drains the node before it exits, and watches its health. After a job fails to
// start, a test decides whether the node is at fault. If so, it takes no jobs until the test
// passes, because a broken node would fail every job in the queue.
namespace tutti::actors {

namespace {

constexpr std::chrono::milliseconds executor_stop_grace{10'000};
/// A step can choose the grace period of its pod, which must not make it unstoppable.
constexpr std::chrono::milliseconds requested_stop_grace_max = std::chrono::minutes{10};
/// A member that acknowledges no heartbeat for this long is left for another.
constexpr std::int64_t first_ack_timeout_ms = 10'000;
/// How long run directories that no member has asked to remove are kept.
constexpr std::int64_t left_run_retention_ms = 86'400'000;
/// The time to report the steps that a drain has stopped.
constexpr std::chrono::seconds eviction_timeout{5};
/// Kubernetes kills a pod at the end of its own grace period.
constexpr std::chrono::minutes pod_eviction_timeout{10};
constexpr std::chrono::milliseconds health_check_interval{500};

engine::time_ms executor_wall_ms() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds{1};
}

std::string executor_name_of(const config::node_options& options) {
  std::array<char, 256> host{};
  if (!options.executor_name.empty() || ::gethostname(host.data(), host.size() - 1) != 0)
    return options.executor_name;
  return host.data();
}

} // namespace

result<std::unique_ptr<executor_process>>
executor_process::open(const config::node_options& options, std::optional<pod_context> pod,
                       std::function<void()> on_outcome) {
  auto directory = TUTTI_TRY(executor_directory::open(options.data));
  auto process = std::make_unique<executor_process>(options, std::move(directory),
                                                    std::move(on_outcome));
  process->pod_ = std::move(pod);
  TUTTI_TRY(process->open_runners());
  return process;
}

executor_process::executor_process(const config::node_options& options,
                                   executor_directory directory, std::function<void()> on_outcome)
  : options_(options),
    directory_(std::move(directory)),
    on_outcome_(std::move(on_outcome)),
    link_(split_list(options.join),
          {.on_connected = [this] { on_connected(); },
           .on_frame = [this](std::string_view payload) { on_frame(payload); },
           .on_disconnected = [this] { on_disconnected(); },
           .on_api_reply = [this](std::string_view payload) { on_api_reply(payload); },
           .on_rejected = [this](error why) { finish(std::move(why)); }}),
    store_(std::make_shared<remote_store>(std::bind_front(&member_link::call, &link_), session_)),
    credentials_(std::make_shared<delivered_credentials>(options.step_server)) {}

status executor_process::open_runners() {
  auto runs = runner_options_of(options_, directory_.path / "runs");
  if (pod_)
    runs.base_env.insert(runs.base_env.end(), pod_->variables.begin(), pod_->variables.end());
  step_binary_ = runs.step_binary;
  isolation_ = TUTTI_TRY(node_isolation::open(options_, runs.step_binary));
  const worker::container_memory memory;
  auto runner = worker::process_runner::open(
    std::move(runs), [this, memory](const std::string& uuid, worker::job_event event) {
      if (auto* ended = std::get_if<worker::job_ended>(&event); ended && pod_)
        memory.explain(ended->result);
      files_->runner()->on_runner_event(uuid, event);
    });
  TUTTI_TRY(runner);
  runner_ = std::move(*runner);
  cleaner_ = std::make_unique<worker::run_cleaner>(
    runner_, worker::cleaner_options{.keep_ms = [] { return left_run_retention_ms; },
                                     .now_ms = executor_wall_ms});
  sandbox_source sandboxes{
    .plan = [this](const auto& job) { return isolation_->plan(job, login_required_); },
    .may_wait = [this](const auto& job) { return isolation_->plan_may_wait(job, login_required_); },
    .call_aside = [this](std::function<void()> call) { files_->call_aside(std::move(call)); }};
  files_ = std::make_unique<file_part>(
    options_, static_cast<std::size_t>(std::clamp<std::int64_t>(options_.process_slots, 2, 32)),
    file_part::connections{runner_,
                           store_,
                           std::bind_front(&remote_store::locate_inputs, store_),
                           sandboxes.plan,
                           std::bind_front(&executor_process::post_update, this),
                           {}});
  launcher_ = std::make_shared<credential_runner>(
    files_->runner(), credentials_, std::move(sandboxes),
    [this](const std::string& uuid, const worker::job_event& event) {
      credentials_->remove(uuid);
      post_update(to_update(uuid, event, executor_wall_ms()));
    });
  open_relay();
  agent_.emplace(describe(), static_cast<agent_host&>(*this), *launcher_);
  // A pod has one job, whatever its health.
  if (!pod_)
    link_.hub().post([this] { watch_health(); });
  return unit{};
}

/// Opens the local endpoint that forwards the API calls of steps over the link (api_relay.hpp). If
/// it is not opened, steps call the member's API directly.
void executor_process::open_relay() {
  constexpr std::int64_t connections_per_slot = 4;
  constexpr std::int64_t connections_min = 256;
  constexpr std::int64_t connections_max = 4000;
  if (!options_.step_server.empty())
    return;
  const auto connections = std::clamp(connections_per_slot * options_.process_slots,
                                      connections_min, connections_max);
  if (auto url = relay_.open(directory_.path / "step-api",
                             static_cast<std::size_t>(connections) + parked_drivers_max(options_)))
    credentials_->set_relay(std::move(*url), pod_ || options_.step_relay);
  else
    log::warning("step-api-not-started", {{"why", url.error().message}});
}

executor_process::~executor_process() {
  if (files_)
    files_->runner()->stop();
  link_.stop();
  if (files_)
    files_->stop();
  if (cleaner_)
    cleaner_->stop();
  if (runner_)
    runner_->stop();
}

jobs::pool::executor_info executor_process::describe() const {
  if (pod_)
    return {.ref = {engine::pod_executor_id(pod_->grant.job_uuid), session_, pod_->grant.pod_name},
            .slots = 1,
            .pod_grant = pod_->token.grant};
  auto room = room_of(options_, *isolation_);
  return {.ref = {directory_.id, session_, executor_name_of(options_)},
          .version = std::string{program_version},
          .labels = std::move(room.labels),
          .slots = room.slots,
          .memory_mb = room.capacity.memory_mb,
          .draining = directory_.is_draining(),
          .start_time = executor_wall_ms(),
          .cpu_millis = room.capacity.cpu_millis,
          .gpus = *config::gpus_of(options_)};
}

// -- the connection -------------------------------------------------------------------------------

status executor_process::connect(const link::node_identity& identity) {
  acknowledged_ms_ = steady_ms();
  if (pod_)
    link_.hub().post([this] { watch_pod_contact(); });
  return link_.open(identity);
}

void executor_process::on_connected() {
  log::info("member-connected", {{"member", link_.address()}});
  connected_ms_ = steady_ms();
  agent_->on_connected();
  files_->log_saver().rewind();
  relay_.on_connected();
}

void executor_process::on_api_reply(std::string_view payload) {
  if (auto reply = model::decode<api_reply>(payload))
    relay_.on_reply(std::move(*reply));
  else
    link_.reconnect("it sent a frame that cannot be read");
}

void executor_process::on_disconnected() {
  relay_.on_disconnected();
  if (agent_->job_count() > 0 && !pod_ && !options_.step_relay && options_.step_server.empty())
    log::warning("step-server-left",
                 {{"why", "$TUTTI_SERVER of the running steps may name the member that this "
                          "executor has left; set step-relay or step-server"}});
}

void executor_process::on_frame(std::string_view payload) {
  auto frame = jobs::pool::decode_frame(payload);
  if (!frame)
    return log::warning("member-frame-not-readable", {{"why", frame.error().message}});
  const auto had_lease = agent_->has_lease();
  const auto* ack = std::get_if<jobs::pool::heartbeat_ack>(&frame->body);
  const auto is_ack = ack != nullptr;
  if (is_ack)
    link_.set_member_healthy(!ack->is_member_unhealthy);
  // A pod runs one job, so it exits as soon as the step has recorded that job's end.
  const auto ends_pod = pod_ && std::holds_alternative<jobs::pool::forget_request>(frame->body);
  agent_->on_frame(std::move(*frame));
  if (ends_pod || agent_->may_exit())
    finish(unit{});
  if (!is_ack || !agent_->has_lease())
    return;
  link_.reset_backoff();
  acknowledged_ms_ = steady_ms();
  // The heartbeat interval depends on the length of the lease, which the acknowledgement has just
  // brought. So the timer is restarted.
  if (!had_lease)
    tick(++tick_series_);
  if (std::exchange(announced_ready_, true))
    return;
  std::cout << "ready executor=" << executor_name_of(options_)
            << " data=" << directory_.path.string() << std::endl;
  if (const auto notified = net::tell_readiness(); !notified)
    log::warning("readiness-not-told", {{"why", notified.error().message}});
}

void executor_process::tick(std::uint64_t series) {
  if (series != tick_series_)
    return;
  if (link_.is_connected() && !agent_->has_lease()
      && steady_ms() - connected_ms_ > first_ack_timeout_ms)
    link_.reconnect("it does not acknowledge heartbeats");
  if (draining_ && !link_.is_connected() && agent_->job_count() == 0)
    finish(unit{});
  link_.hub().after(std::chrono::milliseconds{agent_->tick()}, [this, series] { tick(series); });
}

void executor_process::drain() {
  link_.hub().post([this] {
    draining_ = true;
    agent_->begin_shutdown();
    tick(++tick_series_);
    link_.hub().after(std::chrono::milliseconds{options_.drain_timeout_ms},
                      [this] { on_drain_timeout(); });
  });
}

void executor_process::on_drain_timeout() {
  if (agent_->job_count() == 0)
    return finish(unit{});
  const auto stops_steps = pod_ || options_.drain_stops_steps;
  log::warning("drain-timed-out",
               {{"steps", std::to_string(agent_->job_count())},
                {"why", stops_steps
                          ? "they are stopped and retried"
                          : "they keep running, and are retried unless this executor restarts "
                            "within half of executor-lease; to stop them, set drain-stops-steps"}});
  if (!stops_steps)
    return finish(unit{});
  agent_->evict_all(stop_grace().count());
  link_.hub().after(stop_grace() + (pod_ ? pod_eviction_timeout : eviction_timeout),
                    [this] { finish(unit{}); });
}

std::chrono::milliseconds executor_process::stop_grace() const {
  return pod_ ? std::max(pod_->stop_grace, executor_stop_grace) : executor_stop_grace;
}

void executor_process::watch_pod_contact() {
  if (std::chrono::milliseconds{steady_ms() - acknowledged_ms_} > pod_context::contact_timeout)
    return finish(error{ec::unavailable, "the pod has not reached a member for an hour"});
  link_.hub().after(std::chrono::minutes{1}, [this] { watch_pod_contact(); });
}

void executor_process::watch_health() {
  const auto warm = runner_->idle_interpreters();
  agent_->set_warm_usage(warm.count, static_cast<std::uint64_t>(warm.bytes));
  check_health();
  directory_.set_ready(link_.is_connected() && agent_->has_lease() && problem_.empty());
  link_.hub().after(health_check_interval, [this] { watch_health(); });
}

/// A failed start may be the step's own fault, so the start test decides. The test runs immediately
/// unless one has just run; then the next periodic check runs it.
void executor_process::on_start_failed() {
  needs_start_test_ = true;
  if (!pod_ && steady_ms() >= next_start_test_ms_)
    check_health();
}

std::string executor_process::find_start_problem() const {
  if (auto problem = find_write_problem(directory_.path); !problem.empty())
    return problem;
  if (auto problem = find_process_problem(step_binary_); !problem.empty())
    return problem;
  const auto isolated = isolation_->retest_sandbox(step_binary_, login_required_);
  return isolated ? "" : "cannot create a sandbox: " + isolated.error().message;
}

void executor_process::check_health() {
  auto problem = find_disk_problem(directory_.path, options_.reserve_disk_bytes);
  if (problem.empty() && needs_start_test_) {
    problem = find_start_problem();
    next_start_test_ms_ = steady_ms() + health_check_interval.count();
  }
  // While there is any problem, the start test must pass before the node takes jobs again.
  needs_start_test_ = !problem.empty();
  if (problem.empty() && !problem_.empty())
    log::info("executor-healthy");
  else if (!problem.empty() && problem_.empty())
    log::error("executor-unhealthy", {{"why", problem}});
  problem_ = problem;
  agent_->set_problem(std::move(problem));
}

void executor_process::finish(status outcome) {
  const std::scoped_lock guard{outcome_mutex_};
  if (outcome_)
    return;
  outcome_ = std::move(outcome);
  on_outcome_();
}

std::optional<status> executor_process::outcome() const {
  const std::scoped_lock guard{outcome_mutex_};
  return outcome_;
}

// -- agent_host -----------------------------------------------------------------------------------

std::int64_t executor_process::steady_ms() const {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::milliseconds{1};
}

engine::time_ms executor_process::wall_time() const {
  return executor_wall_ms();
}

void executor_process::send(const jobs::pool::frame& frame) {
  link_.send(link::service_word::executor_frame, jobs::pool::encode_frame(frame));
}

void executor_process::post_update(engine::job_update update) {
  link_.hub().post([this, update = std::move(update)]() mutable {
    // Check the node's health before the report frees the slot for the next step.
    if (update.phase == engine::job_update::phase_type::failed_to_start
        || update.phase == engine::job_update::phase_type::lost)
      on_start_failed();
    agent_->on_update(std::move(update));
  });
}

status executor_process::launch(const jobs::pool::run_request& request, const gpu_numbers& gpus,
                                std::int64_t lease_ms, bool login_required) {
  const auto& job = request.order.job;
  login_required_ = login_required;
  if (job.isolation.sandbox && options_.sandbox == "off" && !std::exchange(sandbox_warned_, true))
    log::warning("sandbox-required",
                 {{"step", to_string(request.order.step)},
                  {"why", "the step or the members' options require a sandbox, which overrides "
                          "this executor's option sandbox=off"}});
  auto limits = job_limits_of(options_);
  limits.lease_ms = lease_ms;
  auto spec = staged_spec_of(request.order, limits,
                             std::min(stop_grace(), requested_stop_grace_max).count());
  // `repeated` would make the runner search its finished attempts, which the agent has done
  // already.
  spec.repeated = false;
  spec.allocated.gpus = gpus;
  if (pod_)
    pod_->add_job_variables(spec.env);
  credentials_->add(job.step_uuid, request.credentials, link_.address());
  auto launched = launcher_->launch_for(request.order.step, job.credentials, job.isolation,
                                        std::move(spec));
  if (!launched && launched.error().code != ec::overloaded)
    on_start_failed();
  return launched;
}

result<jobs::pool::log_piece> executor_process::read_log(const std::string& step_uuid,
                                                         bool of_stderr, std::int64_t offset,
                                                         std::int64_t limit) {
  return logs_of_job(*runner_, step_uuid)(of_stderr, offset, limit);
}

void executor_process::erase(const std::string& step_uuid) {
  cleaner_->erase(step_uuid);
}

void executor_process::save_draining(bool draining) {
  log::info(draining ? "drained" : "uncordoned");
  if (const auto saved = directory_.save_draining(draining); !saved)
    log::warning("drain-not-saved", {{"why", saved.error().message}});
}

} // namespace tutti::actors
