#include "actors/node/node.hpp"

#include "actors/cluster/stopped_upgrade.hpp"
#include "actors/executors/pool/pool_handle.hpp"
#include "actors/executors/process/isolation/node_isolation.hpp"
#include "actors/executors/scheduler/process_language.hpp"
#include "actors/executors/workers/job_broker.hpp"
#include "actors/node/blobs/blob_part.hpp"
#include "actors/node/inputs/step_input_reader.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/data_folder.hpp"
#include "actors/node/default_params.hpp"
#include "actors/node/file_part.hpp"
#include "actors/node/kubernetes_place.hpp"
#include "actors/node/monitoring/deadline_checker.hpp"
#include "actors/node/monitoring/machine_clock.hpp"
#include "actors/node/monitoring/workflow_sizes.hpp"
#include "actors/node/pod_rules_file.hpp"
#include "actors/node/runner_setup.hpp"
#include "actors/node/security/credential_part.hpp"
#include "actors/node/settings/local_options.hpp"
#include "actors/node/settings/settings_file.hpp"
#include "actors/node/settings/settings_part.hpp"
#include "actors/node/sources/check_jobs.hpp"
#include "actors/node/threads/scheduler_policy.hpp"
#include "actors/node/upgrade_hold.hpp"
#include "actors/node/uuid.hpp"
#include "actors/api/version.hpp"
#include "actors/shard/entity/gateway.hpp"
#include "actors/shard/entity/shard_rows.hpp"
#include "actors/transport/peer/process_time.hpp"
#include "config/options/machine.hpp"
#include "config/options/safety_rules.hpp"
#include "runtime/base/log.hpp"
#include "runtime/base/units.hpp"
#include "runtime/engine/rows/tables.hpp"
#include "storage/raft/membership.hpp"
#include "storage/rocks/rocks_store.hpp"

#include <caf/actor_cast.hpp>
#include <caf/scheduler/coordinator.hpp>
#include <caf/send.hpp>

#include <algorithm>
#include <filesystem>
#include <future>
#include <thread>

namespace tutti::actors {

engine::time_ms wall_ms() {
  return link::process_time_ms();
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
  auto ok = made->open(tune);
  if (ok)
    ok = made->spawn();
  if (!ok && ok.error().code == ec::bad_request && made->settings_)
    return made->settings_->explain(ok.error());
  TUTTI_TRY(ok);
  return made;
}

status node::open(const store_tuner& tune) {
  std::optional<std::string> default_params;
  if (!options_.default_params.empty())
    default_params = TUTTI_TRY(read_default_params(options_.default_params));
  pod_rules_ = TUTTI_TRY(read_pod_rules(options_));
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
    TUTTI_TRY(check_older_members_stopped(**seat, options_));
    if ((*seat)->login_required && options_.login == "auto")
      options_.login = "required";
    options_.shards = (*seat)->shards;
    options_.node_id = static_cast<std::int64_t>((*seat)->node);
  }
  const auto is_new_directory = !std::filesystem::exists(options_.data + "/format");
  const auto creates_cluster = (!*seat || (*seat)->founder) && is_new_directory;
  auto folder = open_data_folder(options_.data, options_.shards, options_.node_id,
                                 recovery_of(*seat));
  if (!folder)
    return folder.error();
  shards_ = folder->shards;
  const auto* member = *seat ? &**seat : nullptr;
  held_protocol_ = TUTTI_TRY(protocol_to_hold(options_, member, is_new_directory));
  if (const auto safe = initial_settings(options_, member != nullptr); creates_cluster && !safe.empty())
    TUTTI_TRY(save_initial_settings(options_, safe, options_.profile == "production" ? "profile" : "default"));
  TUTTI_TRY(adopt_settings(static_cast<std::uint64_t>(folder->node_id), member,
                           std::move(default_params)));
  pod_rules_ = TUTTI_TRY(read_pod_rules(options_));
  files_ = budget_of_process(options_, {seat->has_value(),
                                        !kubernetes_of(options_, real_surroundings()).api.empty()});
  options_.process_slots = static_cast<std::int64_t>(files_.process_slots);
  options_.accepted_links_max = files_.accepted_links;
  groups_ = groups_of(options_, static_cast<raft::node_no>(folder->node_id),
                      *seat && !(*seat)->founder);
  TUTTI_TRY(open_store(*folder, tune));
  clock_ = std::make_shared<clock_guard>(make_machine_clock(options_.data, later_.emplace()),
                                         seat->has_value());
  TUTTI_TRY(open_protocol(std::move(*seat)));
  return open_runner(*folder);
}

/// Keeps out the releases that could not read what this node will write.
status node::open_protocol(std::optional<cluster_seat> seat) {
  if (!seat)
    return held_protocol_ != 0 ? unit{} : raise_layout_version(options_.data);
  TUTTI_TRY(raise_seat_protocol(*seat, options_.data));
  cluster_ = std::make_unique<cluster_part>(std::move(*seat), options_, shards_,
                                            make_daemon_host(options_, *later_), clock_);
  cluster_->hold_protocol(held_protocol_);
  return unit{};
}

status node::adopt_settings(std::uint64_t id, const cluster_seat* seat,
                            std::optional<std::string> default_params) {
  if (seat && !::tutti::config::is_given(options_, "cluster-name"))
    options_.cluster_name = seat->cluster;
  settings_ = std::make_shared<settings_part>(
    *this, options_, id, seat,
    ::tutti::config::local_options{local_option_digests(options_, *pod_rules_),
                                   std::move(default_params)});
  const auto own = std::exchange(options_, settings_->current());
  return seat ? ::tutti::config::validate_adopted(own, options_) : unit{};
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
  const auto keep_ms = [settings = settings_] {
    return settings->retention_delay_ms() > 0 ? 0 : settings->current().step_log_retention_ms;
  };
  cleaner_ = std::make_shared<worker::run_cleaner>(
    runner_, worker::cleaner_options{.keep_ms = keep_ms,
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
    TUTTI_TRY(open_links());
  else
    clock_->start(nullptr, [map = map_] { recheck_time(*map); });
  open_records();
  for (engine::shard_no shard = 0; shard < shards_; ++shard)
    caf::anon_send(map_->keeper(shard), wire::begin{});
  settings_->start([this] { apply_settings(); });
  blobs_->start();
  file_part_->deferred_logs()->start();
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
  deps.protocol = [this] { return protocol(); };
  deps.waiting_max = static_cast<std::size_t>(options_.in_flight_requests_max);
  if (cluster_)
    cluster_->wire_up(deps);
  gateway_ = spawn_gateway(*system_, std::move(deps));
}

void node::start_keepers() {
  const auto memory = ::tutti::config::plan_memory(::tutti::config::memory_of_machine());
  const auto language = process_language();
  engine_options_.replace(make_engine_options());
  for (engine::shard_no shard = 0; shard < shards_; ++shard) {
    keeper_deps deps;
    deps.shard = shard;
    deps.entity.now = wall_ms;
    deps.entity.make_uuid = make_uuid;
    deps.entity.options = engine_options_;
    shard_sinks_.push_back(deps.entity.sinks);
    deps.entity.language = language;
    deps.entity.protocol = [this] { return protocol(); };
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
    deps.limits.large_entity_bytes_max
      = std::min(deps.limits.backlog_bytes_max / 4, std::size_t{24} << 20U);
    deps.resources = resources_;
    deps.allows_retention = [clock = clock_] { return clock->status().allows_retention(); };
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
  around.settings = std::bind_front(&settings_part::for_new_member, settings_);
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

node::~node() {
  if (settings_)
    settings_->stop();
  // Transfers that the blob store cancels must not be reported as failures.
  if (file_part_)
    file_part_->runner()->stop();
  if (blobs_)
    blobs_->stop();
  if (file_part_)
    file_part_->stop();
  if (deadlines_)
    deadlines_->stop();
  if (step_inputs_)
    step_inputs_->stop();
  if (credentials_)
    credentials_->stop();
  if (broker_)
    broker_->stop();
  if (pool_)
    pool_->close();
  // No new work, then the ones that speak to others, then the log, then the system.
  if (clock_)
    clock_->stop();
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

result<engine::answer> node::ask_and_wait(engine::entity_id to, engine::message_ptr what,
                                          std::chrono::milliseconds timeout) {
  const auto promise = std::make_shared<std::promise<result<engine::answer>>>();
  auto response = promise->get_future();
  ask(
    std::move(to), std::move(what),
    [promise](result<engine::answer> outcome) { promise->set_value(std::move(outcome)); },
    timeout.count());
  if (response.wait_for(timeout) != std::future_status::ready)
    return error{ec::timeout, "the shard did not respond in time; the change may still take effect"};
  return response.get();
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
