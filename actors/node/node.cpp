#include "actors/node/node.hpp"

#include "actors/executors/kubernetes/pods.hpp"
#include "actors/executors/pool/pool_handle.hpp"
#include "actors/executors/process/isolation/node_isolation.hpp"
#include "actors/executors/scheduler/credential_runner.hpp"
#include "actors/executors/scheduler/executor.hpp"
#include "actors/executors/scheduler/job_words.hpp"
#include "actors/executors/scheduler/process_language.hpp"
#include "actors/executors/workers/job_broker.hpp"
#include "actors/node/blobs/blob_part.hpp"
#include "actors/node/cache/cache_input_reader.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/data_folder.hpp"
#include "actors/node/default_params.hpp"
#include "actors/node/executors/executor_port.hpp"
#include "actors/node/executors/pod_admission.hpp"
#include "actors/node/file_part.hpp"
#include "actors/node/hooks/mail_setup.hpp"
#include "actors/node/kubernetes_place.hpp"
#include "actors/node/monitoring/deadline_checker.hpp"
#include "actors/node/monitoring/workflow_sizes.hpp"
#include "actors/node/pod_rules_file.hpp"
#include "actors/node/proxy_settings.hpp"
#include "actors/node/remote_dispatch.hpp"
#include "actors/node/runner_setup.hpp"
#include "actors/node/security/credential_part.hpp"
#include "actors/node/sources/check_jobs.hpp"
#include "actors/node/threads/scheduler_policy.hpp"
#include "actors/node/uuid.hpp"
#include "actors/node/version.hpp"
#include "actors/security/authorization/checks.hpp"
#include "actors/security/authorization/grants.hpp"
#include "actors/security/projects/project_store.hpp"
#include "actors/shard/entity/gateway.hpp"
#include "actors/shard/entity/shard_rows.hpp"
#include "config/options/machine.hpp"
#include "config/options/owner_weights.hpp"
#include "runtime/base/list_text.hpp"
#include "runtime/base/log.hpp"
#include "runtime/base/units.hpp"
#include "runtime/engine/messages/protocol.hpp"
#include "runtime/engine/rows/tables.hpp"
#include "runtime/jobs/room.hpp"
#include "storage/raft/membership.hpp"
#include "storage/rocks/rocks_store.hpp"

#include <caf/actor_cast.hpp>
#include <caf/scheduler/coordinator.hpp>
#include <caf/send.hpp>

#include <algorithm>
#include <filesystem>
#include <thread>

namespace tutti::actors {

engine::time_ms wall_ms() {
  using namespace std::chrono;
  return duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count();
}

namespace {

std::uint64_t steady_us() {
  using namespace std::chrono;
  return static_cast<std::uint64_t>(
    duration_cast<microseconds>(steady_clock::now().time_since_epoch()).count());
}

std::string make_uuid() {
  thread_local uuid_source source;
  return source();
}

/// A node alone is the only voter of its shards, and so is the founder of a cluster; who joins one
/// waits to be added.
group_settings groups_of(const config::node_options& options, raft::node_no node, bool joins) {
  group_settings out;
  out.node = node;
  out.voters.clear();
  if (!joins)
    out.voters.push_back(node);
  out.heartbeat_ticks = 1;
  out.election_ticks
    = static_cast<std::uint32_t>(options.raft_election_timeout_ms / options.raft_heartbeat_ms);
  out.log_keep = static_cast<storage::log_index>(options.raft_log_entries);
  return out;
}

/// The only replica of a shard writes its rows beside the log, whatever their size.
std::shared_ptr<const outcome_limit>
outcome_limit_of(std::shared_ptr<const storage::read_view> store, engine::shard_no shard) {
  auto limit = std::make_shared<outcome_limit>();
  limit->applies = [store = std::move(store), shard] {
    const auto at = store->position(shard);
    const auto members = at ? raft::members_of(at->conf_state) : at.error();
    return !members || members->size() > 1;
  };
  return limit;
}

/// A member of a cluster need not have all shards in its store, but its seat has the numbers.
numbers_source recovery_of(const std::optional<cluster_seat>& seat) {
  return [&seat](const std::filesystem::path& folder) -> result<std::optional<folder_numbers>> {
    if (seat && (!seat->founder || seat->members.size() > 1))
      return std::optional{folder_numbers{seat->shards, static_cast<std::int64_t>(seat->node)}};
    const auto store = storage::open_rocks_store(folder);
    if (!store)
      return store.error();
    return numbers_in_store(**store);
  };
}

auto keeper_finder(std::shared_ptr<const shard_map> map) {
  return [map = std::move(map)](engine::shard_no shard) { return map->keeper(shard); };
}

/// A shard gets its share of the entities in memory, but never too few to work.
constexpr std::size_t active_min = 128;

} // namespace

node::config::config(const ::tutti::config::node_options& options) {
  load<caf::scheduler::coordinator<scheduler_policy>>();
  // Without a bound, an actor that always has mail keeps its thread for ever.
  set("scheduler.max-throughput", std::size_t{200});
  auto threads = options.workers > 0
                   ? static_cast<std::size_t>(options.workers)
                   : std::max<std::size_t>(2, static_cast<std::size_t>(
                                                ::tutti::config::own_machine_share().cores));
  set("scheduler.max-threads", threads);
}

node::node(const ::tutti::config::node_options& options)
  : options_(options),
    system_config_(options) {
  // nop
}

result<std::unique_ptr<node>> node::start(const ::tutti::config::node_options& options,
                                          const store_tuner& tune) {
  std::unique_ptr<node> made{new node{options}};
  if (auto ok = made->open(tune); !ok)
    return ok.error();
  if (auto ok = made->spawn(); !ok)
    return ok.error();
  return made;
}

status node::open(const store_tuner& tune) {
  if (!options_.default_params.empty()) {
    auto read = read_default_params(options_.default_params);
    if (!read)
      return read.error();
    default_params_ = std::move(*read);
  }
  auto pod_rules = read_pod_rules(options_);
  if (!pod_rules)
    return pod_rules.error();
  pod_rules_ = std::move(*pod_rules);
  if (auto ok = prepare_data_folder(options_.data); !ok)
    return ok;
  resources_
    = std::make_shared<resource_watch>(options_.data,
                                       static_cast<std::uint64_t>(options_.reserve_disk_bytes),
                                       ::tutti::config::memory_of_machine());
  // Before the node founds a cluster, which cannot be undone.
  if (auto ok = check_default_blobs(options_, !options_.listen.empty()); !ok)
    return ok;
  auto seat = take_seat(options_, program_version, spoken_by(options_), wall_ms() / ms_per_s);
  if (!seat)
    return seat.error();
  if (*seat) {
    if (auto ok = check_default_blobs(options_, true); !ok)
      return ok;
    if ((*seat)->login_required && options_.login == "auto")
      options_.login = "required";
    options_.shards = (*seat)->shards;
    options_.node_id = static_cast<std::int64_t>((*seat)->node);
  }
  auto folder = open_data_folder(options_.data, options_.shards, options_.node_id,
                                 recovery_of(*seat));
  if (!folder)
    return folder.error();
  shards_ = folder->shards;
  files_ = budget_of_process(options_, {seat->has_value(),
                                        !kubernetes_of(options_, real_surroundings()).api.empty()});
  options_.process_slots = static_cast<std::int64_t>(files_.process_slots);
  options_.accepted_links_max = files_.accepted_links;
  groups_ = groups_of(options_, static_cast<raft::node_no>(folder->node_id),
                      *seat && !(*seat)->founder);
  if (*seat)
    cluster_ = std::make_unique<cluster_part>(std::move(**seat), options_, shards_,
                                              make_daemon_host(options_, later_.emplace()));
  if (auto ok = open_store(*folder, tune); !ok)
    return ok;
  // In a cluster the protocol in the seat keeps older releases out, once all nodes are upgraded.
  if (!cluster_)
    if (auto ok = raise_layout_version(options_.data); !ok)
      return ok;
  return open_runner(*folder);
}

status node::open_store(const data_folder& folder, const store_tuner& tune) {
  storage::rocks_options tuning;
  tuning.write_buffer_bytes = static_cast<std::uint64_t>(options_.write_buffer_bytes);
  tuning.block_cache_bytes = static_cast<std::uint64_t>(options_.block_cache_bytes);
  tuning.reserve_bytes = resources_->floor_bytes();
  tuning.lasting_tables = engine::rows::prefixes_of(&engine::rows::table_info::history);
  tuning.write_once_tables = engine::rows::prefixes_of(&engine::rows::table_info::write_once);
  tuning.scarce_bytes = 2 * static_cast<std::uint64_t>(options_.reserve_disk_bytes);
  tuning.open_files_max = static_cast<int>(files_.store_files);
  if (tune)
    tune(tuning);
  auto store = storage::open_rocks_store(folder.store, tuning);
  if (!store)
    return store.error();
  store_ = std::move(*store);
  return unit{};
}

status node::open_runner(const data_folder& folder) {
  auto runs = runner_options_of(options_, folder.runs);
  auto isolation = node_isolation::open(options_, runs.step_binary);
  if (!isolation)
    return isolation.error();
  isolation_ = std::move(*isolation);
  runs.running_max += check_jobs::running_max;
  // The executor is spawned later; news before that cannot come, since nothing was launched.
  auto runner = worker::process_runner::open(
    std::move(runs), [this](const std::string& uuid, const worker::job_event& event) {
      if (file_part_)
        file_part_->runner()->on_runner_event(uuid, event);
    });
  if (!runner)
    return runner.error();
  runner_ = std::move(*runner);
  cleaner_ = std::make_shared<worker::run_cleaner>(
    runner_, worker::cleaner_options{.keep_ms = options_.step_log_retention_ms,
                                     .now_ms = wall_ms,
                                     .reserve_bytes = options_.reserve_disk_bytes});
  return unit{};
}

status node::spawn() {
  auto part = credential_part::make(*this, options_);
  if (!part)
    return part.error();
  credentials_ = std::move(*part);
  auto blob_store = blob_part::make(*this, options_);
  if (!blob_store)
    return blob_store.error();
  blobs_ = std::move(*blob_store);
  system_.emplace(system_config_);
  map_ = std::make_shared<shard_map>(shards_);
  start_log_writer();
  start_gateway();
  start_executor();
  start_broker();
  start_keepers();
  if (cluster_)
    if (auto ok = open_links(); !ok)
      return ok;
  open_records();
  for (engine::shard_no shard = 0; shard < shards_; ++shard)
    caf::anon_send(map_->keeper(shard), wire::begin{});
  watch_clock();
  blobs_->start();
  // The first look makes the ballast, or logs that the disk is full.
  resources_->disk_shortage();
  return unit{};
}

void node::start_log_writer() {
  log_writer_deps log{store_, counters_.log, steady_us, [this](const error* why) {
                        if (why && why->code == ec::disk_full)
                          resources_->on_store_full();
                        std::lock_guard guard{trouble_lock_};
                        trouble_ = why ? std::optional{*why} : std::nullopt;
                      }};
  log.groups = groups_;
  log.tick = std::chrono::milliseconds{options_.raft_heartbeat_ms};
  if (cluster_)
    cluster_->wire_up(log);
  log_ = spawn_log_writer(*system_, std::move(log), true);
}

void node::start_gateway() {
  gateway_deps deps;
  // No process begins and ends within that, and days go by before a number comes again.
  constexpr auto shortest_life_ms = 16;
  deps.life = static_cast<std::uint64_t>(wall_ms() / shortest_life_ms);
  deps.shards = shards_;
  deps.peer = keeper_finder(map_);
  deps.end_waits_max = std::max(deps.end_waits_max, files_.connections);
  deps.waiting_max = static_cast<std::size_t>(options_.in_flight_requests_max);
  if (cluster_)
    cluster_->wire_up(deps);
  gateway_ = spawn_gateway(*system_, std::move(deps));
}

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
                           }});
  check_jobs_->open(file_part_->runner(), sandboxes.plan,
                    {.open_file_soft_max = options_.job_open_files});
  work.credentials = std::make_shared<credential_runner>(
    file_part_->runner(), credentials_, std::move(sandboxes),
    [this](const std::string& uuid, const worker::job_event& event) {
      caf::anon_send(executor_, wire::job_news{to_update(uuid, event, wall_ms())});
    });
  work.runner = work.credentials;
  work.shards = shards_;
  work.peer = keeper_finder(map_);
  work.now = wall_ms;
  work.cleaner = cleaner_;
  work.slots = slots_;
  // A job takes about three times the bytes of its texts.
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
  cache_inputs_ = std::make_shared<cache_input_reader>(*this, teller(work));
  work.remote = std::make_shared<remote_dispatch>(caller_, pods_, deadlines_, cache_inputs_,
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
  work.pool.allows_relay = [this] {
    return !cluster_ || cluster_->protocol() >= engine::protocol_5;
  };
  if (!cluster_)
    return;
  // A store that only fails may do so for all members, and most steps do not need it.
  work.is_healthy = [this] { return !read_only() && !blobs_->rejection(); };
  work.pool.is_healthy = [this] { return can_serve_executors(*this); };
  cluster_->wire_up(pool_, work.pool);
}

std::shared_ptr<const engine::engine_options> node::engine_options() const {
  auto limits = std::make_shared<engine::engine_options>();
  limits->set_limits(options_);
  limits->shards = shards_;
  limits->login_required = [this] { return login_required(); };
  limits->role_on_workflow = [records = records_](const auto& user, const auto& id,
                                                  const auto& facts) {
    return http::role_of_user(*records, user, id, facts);
  };
  limits->find_project = [records = records_](std::string_view name)
    -> result<std::shared_ptr<const model::project>> {
    auto found = find_project(*records, name);
    if (!found)
      return found.error();
    return *found ? std::make_shared<const model::project>(std::move(**found)) : nullptr;
  };
  limits->identity_token_max_lifetime_ms = options_.identity_token_max_lifetime_ms;
  limits->restricted_step_types = split_list(options_.restricted_step_types);
  limits->require_of_user = [records = records_](const auto& user, const auto& right) {
    return http::require_of_user(*records, user, right);
  };
  limits->retention = {.max_age_ms = options_.run_retention_ms == 0 ? model::forever_ms
                                                                    : options_.run_retention_ms,
                       .keep_failed_ms = options_.failed_run_retention_ms,
                       .max_runs = options_.runs_kept_max,
                       .min_runs = options_.runs_kept_min,
                       .default_age = options_.run_retention_ms == policy::run_retention_ms};
  if (auto weights = ::tutti::config::parse_owner_weights(options_.owner_weights))
    limits->owner_weights = std::move(*weights);
  limits->priority_aging_ms = options_.priority_aging_ms;
  limits->retention_grace_ms = options_.retention_grace_ms;
  limits->run_as = isolation_->policy();
  limits->environment = options_.environment;
  limits->runs_steps = options_.process_slots > 0;
  limits->cluster_name = options_.cluster_name;
  limits->kubernetes = static_cast<bool>(pods_);
  limits->kubernetes_pod_rules = pod_rules_;
  limits->default_params = default_params_;
  limits->notebook_ignore_image = options_.notebook_ignore_image;
  limits->has_mail_relay = !mail_settings_of(options_).relay.empty();
  limits->mail_from = mail_sender_of(options_);
  limits->sendmail = find_sendmail(options_).value_or(options_.sendmail);
  limits->papermill = program_path(options_.papermill, real_surroundings());
  return limits;
}

void node::start_keepers() {
  const auto memory = ::tutti::config::plan_memory(::tutti::config::memory_of_machine());
  const auto language = process_language();
  const auto limits = engine_options();
  for (engine::shard_no shard = 0; shard < shards_; ++shard) {
    keeper_deps deps;
    deps.shard = shard;
    deps.entity.now = wall_ms;
    deps.entity.make_uuid = make_uuid;
    deps.entity.options = limits;
    shard_sinks_.push_back(deps.entity.sinks);
    deps.entity.language = language;
    deps.entity.slow = slow_.lane();
    deps.entity.rows = std::make_shared<shard_rows>(store_, shard);
    if (cluster_)
      deps.entity.limit = outcome_limit_of(store_, shard);
    deps.log = log_;
    deps.executor = executor_;
    deps.broker = broker_;
    deps.gateway = gateway_;
    deps.peer = keeper_finder(map_);
    deps.limits.active_max
      = std::max(active_min, static_cast<std::size_t>(options_.entities_in_memory) / shards_);
    deps.limits.timer_window = static_cast<std::size_t>(options_.timers_in_memory);
    deps.limits.passivate_after_ms = options_.passivate_after_ms;
    deps.limits.node_load_max = options_.entities_in_memory / 3;
    deps.limits.backlog_bytes_max = static_cast<std::size_t>(memory.backlog_bytes);
    deps.resources = resources_;
    deps.counters = counters_.keepers;
    if (cluster_)
      cluster_->wire_up(deps);
    map_->set(shard, spawn_shard_keeper(*system_, std::move(deps)));
  }
}

status node::open_links() {
  cluster_part::surroundings around;
  around.store = store_;
  around.log = log_;
  around.gateway = gateway_;
  around.executor = executor_;
  around.keepers = map_;
  around.load = this;
  around.read_log = [runner = runner_](const std::string& uuid, bool of_stderr, std::int64_t offset,
                                       std::int64_t limit) -> result<log_answered> {
    auto piece = runner->read_log(uuid, of_stderr ? "stderr" : "stdout", offset, limit);
    if (!piece)
      return piece.error();
    log_answered out;
    out.text = std::move(piece->data);
    out.from = piece->offset;
    out.next = piece->next_offset;
    out.dropped = piece->skipped;
    out.at_end = piece->at_end;
    out.size = piece->size;
    out.time_marks = std::move(piece->time_marks);
    return out;
  };
  return cluster_->open(std::move(around));
}

void node::watch_clock() {
  clock_watch_.emplace(
    wall_ms, [] { return static_cast<engine::time_ms>(steady_us() / 1000); },
    [map = map_] {
      log::info("clock-set", {});
      for (engine::shard_no shard = 0; shard < map->size(); ++shard)
        caf::anon_send(map->keeper(shard), wire::tick{});
    });
}

std::function<void(const engine::entity_id&, engine::message_ptr)>
node::teller(const executor_deps& work) const {
  return [peers = work.peers, map = map_, shards = shards_](const engine::entity_id& step,
                                                            engine::message_ptr news) {
    if (peers && peers->forward_event(step, news))
      return;
    caf::anon_send(map->keeper(engine::shard_of(step, shards)),
                   wire::request{step, std::move(news), 0});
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
  deps.log_reads_max = limits.streams_max - 1;
  deps.tell = tell;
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

node::~node() {
  // Transfers that the blob store cancels must not be reported as failures.
  if (file_part_)
    file_part_->runner()->stop();
  if (blobs_)
    blobs_->stop();
  if (file_part_)
    file_part_->stop();
  if (deadlines_)
    deadlines_->stop();
  if (cache_inputs_)
    cache_inputs_->stop();
  if (credentials_)
    credentials_->stop();
  if (broker_)
    broker_->stop();
  if (pool_)
    pool_->close();
  // No new work, then the ones that speak to others, then the log, then the system.
  clock_watch_.reset();
  records_->close();
  if (cleaner_)
    cleaner_->stop();
  if (runner_)
    runner_->stop();
  if (caller_)
    caller_->stop();
  if (cluster_)
    cluster_->stop();
  if (!system_)
    return;
  caf::anon_send_exit(gateway_, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(executor_, caf::exit_reason::user_shutdown);
  if (pods_)
    caf::anon_send_exit(pods_, caf::exit_reason::user_shutdown);
  for (engine::shard_no shard = 0; shard < shards_; ++shard)
    caf::anon_send_exit(map_->keeper(shard), caf::exit_reason::user_shutdown);
  caf::anon_send_exit(log_, caf::exit_reason::user_shutdown);
  gateway_ = nullptr;
  executor_ = nullptr;
  pods_ = nullptr;
  log_ = nullptr;
  // What runs in it speaks to actors.
  slow_.stop();
  // Until then a keeper may look for another one.
  system_->await_all_actors_done();
  map_->clear();
  system_.reset();
  // The log used it to its end, and its calls use it.
  later_.reset();
  cluster_.reset();
}

void node::ask(engine::entity_id to, engine::message_ptr what,
               std::function<void(result<engine::answer>)> done, std::int64_t patience_ms) {
  caf::anon_send(gateway_, wire::ask{std::move(to), std::move(what), std::move(done), patience_ms});
}

bool node::serving() const {
  const auto here = counters_.keepers->serving.load();
  return cluster_ ? cluster_->reaches_leaders(here) : here == shards_;
}

bool node::is_operational() const {
  // Right after a start, the missing leaders are usually about to be elected or announced.
  constexpr std::chrono::seconds startup_grace{5};
  return serving()
         || (cluster_ && std::chrono::steady_clock::now() - started_ > startup_grace
             && cluster_->is_connected(counters_.keepers->serving.load()));
}

bool node::wait_until_serving(std::chrono::milliseconds patience) const {
  auto deadline = std::chrono::steady_clock::now() + patience;
  while (!serving()) {
    if (std::chrono::steady_clock::now() > deadline)
      return false;
    std::this_thread::sleep_for(std::chrono::milliseconds{1});
  }
  return true;
}

std::optional<error> node::trouble() const {
  std::lock_guard guard{trouble_lock_};
  return trouble_ ? trouble_ : resources_->disk_shortage();
}

bool node::waits_for_space() const {
  const std::lock_guard guard{trouble_lock_};
  return trouble_ && trouble_->code == ec::disk_full;
}

} // namespace tutti::actors
