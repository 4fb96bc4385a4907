#pragma once

#include "actors/cluster/clock_guard.hpp"
#include "actors/shard/journal/inspector.hpp"
#include "actors/shard/journal/log_writer.hpp"
#include "actors/shard/journal/shard_keeper.hpp"
#include "actors/node/monitoring/disk_usage.hpp"
#include "actors/node/monitoring/file_budget.hpp"
#include "actors/node/threads/later.hpp"
#include "actors/node/monitoring/node_load.hpp"
#include "actors/node/monitoring/resource_watch.hpp"
#include "actors/node/threads/slow_threads.hpp"
#include "actors/shard/records/record_store.hpp"
#include "actors/executors/http/http_caller.hpp"
#include "actors/executors/scheduler/executor_slots.hpp"
#include "actors/shard/messages/shard_map.hpp"
#include "actors/shard/messages/shard_messages.hpp"
#include "actors/executors/process/process_runner.hpp"
#include "actors/executors/process/run_cleaner.hpp"
#include "config/options/node_options.hpp"
#include "storage/journal/node_store.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace tutti::storage {

struct rocks_options;

} // namespace tutti::storage

namespace tutti::engine {

class blob_client;

} // namespace tutti::engine

namespace tutti::actors {

class blob_part;
class check_jobs;
class cluster_part;
class job_broker;
class credential_part;
struct data_folder;
struct executor_deps;
class step_input_reader;
class deadline_checker;
class file_part;
class node_isolation;
class pool_handle;
class settings_part;
struct cluster_seat;

/// For tests: changes how the store is opened, for example to a disk with faults.
using store_tuner = std::function<void(storage::rocks_options&)>;

/// What a node counts; read by status and metrics.
struct node_counters {
  std::shared_ptr<keeper_counters> keepers = std::make_shared<keeper_counters>();
  std::shared_ptr<log_counters> log = std::make_shared<log_counters>();
};

/// One durable node without its API: the store, the actors, and the process runner. Owns all of
/// them and stops them in order. Single-threaded use of its own functions, except `ask`.
class node final : public node_load {
public:
  /// Opens the data folder and starts serving. Fails with a sentence that says what to do.
  static result<std::unique_ptr<node>> start(const config::node_options& options,
                                             const store_tuner& tune = {});

  node(const node&) = delete;
  node& operator=(const node&) = delete;
  ~node() override;

  /// Asks an entity something; `done` is called once, on the gateway's thread. Any thread.
  /// `patience_ms` 0 = the usual one.
  void ask(engine::entity_id to, engine::message_ptr what,
           std::function<void(result<engine::answer>)> done, std::int64_t patience_ms = 0);

  /// For threads that may wait.
  result<engine::answer> ask_and_wait(engine::entity_id to, engine::message_ptr what,
                                      std::chrono::milliseconds timeout);

  /// All shards serve, here or, as far as this node has heard, on others.
  bool serving() const;

  /// The node has started and is not cut off from its cluster. Some shards may lack a leader.
  bool is_operational() const;

  /// Waits until all shards serve; false when the time is up.
  bool wait_until_serving(std::chrono::milliseconds patience) const;

  /// Why the node takes no new work now; nothing if all is well.
  std::optional<error> trouble() const;

  /// Whether the disk is so full that no shard can serve.
  bool waits_for_space() const;

  node_gauges gauges() const override;

  bool read_only() const override { return trouble().has_value(); }

  std::uint64_t running_jobs() const override {
    return std::max(runner_->running(), slots_->unfinished());
  }

  std::uint64_t job_slots() const override { return files_.process_slots; }

  const storage::node_store& store() const { return *store_; }

  std::shared_ptr<const storage::read_view> rows() const { return store_; }

  disk_usage used_disk() const { return disk_meter_.read(options_.data, *store_, shards_); }

  const node_counters& counters() const { return counters_; }

  inspector inspect() const { return {*map_, log_}; }

  /// Its number in a cluster.
  std::uint64_t id() const { return groups_.node; }

  engine::shard_no shards() const { return shards_; }

  const file_budget& files() const { return files_; }

  worker::process_runner& runner() const { return *runner_; }

  const std::shared_ptr<job_broker>& broker() const { return broker_; }

  const std::shared_ptr<pool_handle>& executors() const { return pool_; }

  const slot_table& slots() const { return *slots_; }

  /// For requests whose expressions take long. Drops all work when the node ends.
  std::shared_ptr<const params::slow_lane> slow_lane() const { return slow_.lane(); }

  /// The protocol whose forms may be stored and sent. Also on a single node, which has that of the
  /// previous release while its upgrade is held. Any thread.
  std::uint64_t protocol() const;

  /// Does nothing unless the node holds an older protocol. One thread at a time.
  void end_upgrade_hold(std::uint64_t finalized_protocol);

  const std::shared_ptr<credential_part>& credentials() const { return credentials_; }

  std::shared_ptr<engine::blob_client> blobs() const;

  check_jobs& source_jobs() const { return *check_jobs_; }

  blob_part& blob_store() const { return *blobs_; }

  const std::shared_ptr<record_store>& records() const { return records_; }

  const shard_sinks& sinks_of(engine::shard_no shard) const { return *shard_sinks_.at(shard); }

  /// Whether callers must log in, and steps have only the rights of their owners. Any thread.
  bool login_required() const;

  const node_isolation& isolation() const { return *isolation_; }

  const clock_guard& clock() const { return *clock_; }

  settings_part& settings() const { return *settings_; }

  const live_value<engine::engine_options>& engine_options() const { return engine_options_; }

  /// Null on a node that is alone.
  cluster_part* cluster() const { return cluster_.get(); }

private:
  struct config : caf::actor_system_config {
    explicit config(const ::tutti::config::node_options& options);
  };

  explicit node(const ::tutti::config::node_options& options);

  status open(const store_tuner& tune);
  status adopt_settings(std::uint64_t id, const cluster_seat* seat,
                        std::optional<std::string> default_params);
  std::shared_ptr<const engine::engine_options> make_engine_options() const;
  void apply_settings();
  void wake_censuses();
  status open_protocol(std::optional<cluster_seat> seat);
  status open_store(const data_folder& folder, const store_tuner& tune);
  status open_runner(const data_folder& folder);
  status spawn();
  void start_log_writer();
  void start_gateway();
  void start_executor();
  void start_broker();
  void start_keepers();
  status open_links();
  void open_records();
  /// Tells a step its news, whoever leads it by then.
  std::function<void(const engine::entity_id& step, engine::message_ptr news)>
  teller(const executor_deps& work) const;

  void start_pool(executor_deps& work);
  void start_pods(const executor_deps& work);
  void start_caller(const executor_deps& work);

  ::tutti::config::node_options options_; ///< with the cluster settings as of the start
  std::shared_ptr<settings_part> settings_;
  live_value<engine::engine_options> engine_options_;
  std::shared_ptr<record_store> records_ = std::make_shared<record_store>();
  engine::shard_no shards_ = 0;
  std::chrono::steady_clock::time_point started_ = std::chrono::steady_clock::now();
  group_settings groups_;
  file_budget files_;
  node_counters counters_;
  std::atomic<std::uint64_t> held_protocol_{0}; ///< 0: this node holds no upgrade
  std::shared_ptr<const engine::pod_rules> pod_rules_;
  std::shared_ptr<resource_watch> resources_;
  std::shared_ptr<storage::node_store> store_;
  std::shared_ptr<worker::process_runner> runner_;
  std::shared_ptr<const node_isolation> isolation_;
  std::shared_ptr<worker::run_cleaner> cleaner_;
  std::shared_ptr<slot_table> slots_ = std::make_shared<slot_table>();
  std::shared_ptr<remote::http_caller> caller_;
  std::shared_ptr<credential_part> credentials_;
  std::shared_ptr<blob_part> blobs_;
  std::shared_ptr<file_part> file_part_;
  std::shared_ptr<deadline_checker> deadlines_;
  std::shared_ptr<step_input_reader> step_inputs_;
  std::shared_ptr<check_jobs> check_jobs_;
  std::shared_ptr<job_broker> broker_;
  std::shared_ptr<pool_handle> pool_;
  std::shared_ptr<shard_map> map_;
  std::shared_ptr<clock_guard> clock_;
  std::vector<std::shared_ptr<const shard_sinks>> shard_sinks_;
  // Its handlers use the actors: it ends before the system does.
  std::unique_ptr<cluster_part> cluster_;
  std::optional<later> later_; ///< its calls end before the part does
  slow_threads slow_;
  config system_config_;
  std::optional<caf::actor_system> system_;
  wire::gateway_actor gateway_;
  wire::executor_actor executor_;
  wire::pods_actor pods_; ///< null where no Kubernetes is known
  wire::log_actor log_;
  mutable disk_usage_meter disk_meter_;
  mutable std::mutex trouble_lock_;
  std::optional<error> trouble_;
};

/// The node's time in milliseconds since the epoch; see `link::process_time_ms`.
engine::time_ms wall_ms();

} // namespace tutti::actors
