#include "actors/admin/service.hpp"

#include "actors/admin/backup/backup_service.hpp"
#include "actors/admin/backup/routes.hpp"
#include "actors/admin/doctor/routes.hpp"
#include "actors/admin/health_monitor.hpp"
#include "actors/admin/platform_problems.hpp"
#include "actors/admin/settings_routes.hpp"
#include "actors/admin/shell/admin_shell.hpp"
#include "actors/admin/shell/admin_socket.hpp"
#include "actors/api/api.hpp"
#include "actors/api/bulk/routes.hpp"
#include "actors/api/deployments/routes.hpp"
#include "actors/api/events/change_feed.hpp"
#include "actors/api/runs/backfill.hpp"
#include "actors/api/services/service_port.hpp"
#include "actors/api/sinks/routes.hpp"
#include "actors/api/sources/routes.hpp"
#include "actors/cluster/reads/batched_view.hpp"
#include "actors/executors/process/step_files.hpp"
#include "actors/executors/scheduler/process_language.hpp"
#include "actors/executors/workers/job_broker.hpp"
#include "actors/http/request_cost.hpp"
#include "actors/http/server.hpp"
#include "actors/node/blobs/blob_part.hpp"
#include "actors/node/blobs/upload_router.hpp"
#include "actors/node/bulk/bulk_runner.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/environments/environment_sweeper.hpp"
#include "actors/node/executors/executor_port.hpp"
#include "actors/node/executors/pod_warnings.hpp"
#include "actors/node/hooks/hook_warnings.hpp"
#include "actors/node/metrics/scrape.hpp"
#include "actors/node/monitoring/node_status.hpp"
#include "actors/node/monitoring/sample_saver.hpp"
#include "actors/node/proxy_settings.hpp"
#include "actors/node/security/credential_part.hpp"
#include "actors/node/security/login_part.hpp"
#include "actors/node/security/token_notifier.hpp"
#include "actors/node/settings/settings_part.hpp"
#include "actors/node/sinks/sink_sender.hpp"
#include "actors/node/sources/source_scheduler.hpp"
#include "actors/node/threads/call_pool.hpp"
#include "actors/node/threads/later.hpp"
#include "actors/node/threads/request_threads.hpp"
#include "actors/node/upgrade_hold.hpp"
#include "actors/node/uuid.hpp"
#include "actors/shard/entity/shard_rows.hpp"
#include "config/options/join_options.hpp"
#include "runtime/base/log.hpp"
#include "runtime/engine/state/pause.hpp"
#include "storage/rocks/rocks_store.hpp"

#include <boost/json.hpp>

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>
#include <vector>

namespace tutti::actors {

namespace {

class node_service final : public service, http::node_api, http::shard_api, http::cluster_api {
public:
  explicit node_service(const ::tutti::config::node_options& options) : options_(options) {}

  status open() {
    started_ = wall_ms();
    options_.serves_api = true;
    if (auto ok = proxy_of(options_)->validate(); !ok)
      return ok;
    if (auto ok = login_.settle(options_); !ok)
      return ok;
    if (auto ok = check_port(); !ok)
      return ok;
    if (auto ok = start_node(); !ok)
      return ok;
    checkup_.emplace(*node_);
    monitor_.emplace(*node_);
    problems_ = std::make_unique<actors::platform_problems>(*node_, *monitor_, *backups_, *checkup_);
    samples_.emplace(*node_);
    if (auto* cluster = node_->cluster()) {
      changes_->unseen_shards = [this] { return shards_without_replica(); };
      changes_->may_have_dropped_replicas = [cluster] {
        return cluster->has_more_members_than_replicas();
      };
      changes_->applied_at_leaders = [cluster] { return cluster->applied_at_leaders(); };
    }
    for (engine::shard_no shard = 0; shard < node_->shards(); ++shard)
      rows_.push_back(std::make_unique<shard_rows>(node_->rows(), shard));
    http::server_options server;
    server.address = options_.http.host;
    server.port = static_cast<std::uint16_t>(options_.http.port);
    server.allowed_hosts = ::tutti::config::http_allowed_hosts_of(options_);
    server.path_prefix = options_.http_path_prefix;
    server.threads = static_cast<unsigned>(options_.http_threads);
    requests_.emplace(std::max(request_threads_in_cluster, std::size_t{4} * server.threads));
    if (node_->cluster())
      waiting_calls_.emplace(request_threads_in_cluster);
    server.body_max = static_cast<std::size_t>(options_.request_body_max);
    server.in_flight_max = static_cast<std::size_t>(options_.in_flight_requests_max);
    server.bodies_max = std::max(server.bodies_max, 2 * server.body_max);
    server.connections_max = node_->files().connections - service_links_max()
                             - executor_links_max();
    server.spare_connections_max = node_->files().spare_connections;
    server.classify = http::class_of;
    auto deps = api_deps();
    shell_ = shell::make_admin_shell(*node_, options_, deps.rows,
                                     {*monitor_, *problems_, [this] { return scrape(); }});
    deps.more_routes.emplace_back([this](auto& table) { http::add_shell_routes(table, *shell_); });
    login_.wire_up(options_, deps, *requests_);
    login_.wire_up(server);
    deps.rights.credential_valid = also_for_services(client_registry{deps.records},
                                                     deps.rights.credential_valid);
    sources_.emplace(*node_, deps.secrets);
    sinks_.emplace(*node_, sink_client::settings{.cluster_name = options_.cluster_name,
                                                 .allowed_hosts
                                                 = ::tutti::config::http_step_hosts_of(options_),
                                                 .proxy = proxy_of(options_),
                                                 .secrets = deps.secrets});
    add_routes_of_parts(deps);
    const auto api = with_confirmed_settings(*node_, http::api{std::move(deps)});
    if (auto ok = open_service_port(api); !ok)
      return ok;
    if (auto ok = open_executor_port(api); !ok)
      return ok;
    auto listening = http::server::start(
      server, login_.guard_port(on_request_threads(login_.in_front_of(api), *requests_, node_->cluster() != nullptr), node_->credentials()->account_secret()));
    if (!listening)
      return listening.error();
    server_ = std::move(*listening);
    admin_socket_
      = shell::open_admin_socket(options_.data, server.body_max,
                                 on_request_threads(api, *requests_, node_->cluster() != nullptr));
    request_meter_.set_server(server_.get());
    if (auto ok = login_.record(options_); !ok)
      return ok;
    node_->credentials()->set_port(server_->port());
    port_ = server_->port();
    if (auto* cluster = node_->cluster())
      cluster->announce(address());
    return unit{};
  }

  ~node_service() override {
    service_port_.reset();
    executor_port_.reset();
    changes_->heads.close();
    changes_->followers.close();
    request_meter_.set_server(nullptr);
    login_.stop();
    // Its responses use the server and `later_`.
    if (node_)
      node_->broker()->stop();
    // Threads of the server may wait for other nodes.
    if (node_ && node_->cluster())
      node_->cluster()->stop_reads();
    if (sources_)
      sources_->stop();
    if (sinks_)
      sinks_->stop();
    if (bulk_actions_)
      bulk_actions_->stop();
    environment_sweeper_.reset();
    token_notifier_.reset();
    deployment_calls_->stop();
    if (backups_)
      backups_->stop();
    // Its calls use `later_`, which ends before it.
    if (waiting_calls_) {
      server_.reset();
      admin_socket_.reset();
      waiting_calls_->stop();
    }
  }

  std::string address() const override {
    return ::tutti::config::print_endpoint({options_.http.host, port_.load()});
  }

  node& nucleus() override { return *node_; }

  void drain() override {
    draining_ = true;
    node_->broker()->drain();
    samples_->flush();
    constexpr auto hand_over_patience = std::chrono::milliseconds{3'000};
    if (auto* cluster = node_->cluster())
      cluster->hand_over(hand_over_patience);
    server_->drain(std::chrono::milliseconds{options_.drain_timeout_ms});
  }

private:
  /// For the parts that have a thread of their own.
  void add_routes_of_parts(http::api_deps& deps) {
    const auto shared = std::make_shared<const http::api_deps>(deps);
    bulk_actions_.emplace(*node_, shared);
    environment_sweeper_.emplace(*node_, shared);
    token_notifier_.emplace(*node_, shared);
    deps.more_routes.emplace_back([this, shared](auto& table) {
      http::add_source_routes(table, shared, *sources_);
      http::add_sink_routes(table, shared, sinks_->client());
      http::add_bulk_action_routes(table, bulk_actions_->store());
      http::add_backfill_routes(table, bulk_actions_->store());
      http::add_deployment_routes(table, shared, [weak = std::weak_ptr{deployment_calls_}](auto call) {
        if (const auto pool = weak.lock())
          (*pool)(std::move(call));
      });
    });
  }

  status start_node() {
    // Before the node founds or joins a cluster, which cannot be undone.
    if (!options_.backup_to.empty())
      if (const auto target = backup::backup_service::open_location(options_, {}); !target)
        return bad_request("backup-to: " + target.error().message);
    const auto buffer = std::make_shared<backup::change_buffer>();
    auto made = node::start(options_, [feed = changes_, buffer](storage::rocks_options& store) {
      store.after_write = [feed, buffer](const auto& parts) {
        buffer->observe(parts);
        feed->observe(parts);
      };
    });
    if (!made)
      return made.error();
    node_ = std::move(*made);
    options_ = node_->settings().current();
    return backups_.emplace(*node_, options_, buffer).start();
  }

  std::string scrape() {
    metrics::sources from{*node_, options_, request_meter_, started_, !not_ready()};
    from.is_paused = is_paused();
    from.expiries = checkup_->gauges();
    from.have_backups_stopped = backups_->have_backups_stopped();
    if (const auto health = backups_->health()) {
      from.backup_age_ms = health->age_ms;
      from.backup_failures = health->failures;
      from.backup_lost_blobs = health->lost_blobs;
      from.backup_pending_blobs = health->pending_blobs;
    }
    return metrics::scrape(from);
  }

  /// Whoever joins uses up a token and becomes a member, also if he cannot serve then.
  status check_port() const {
    if (options_.join.empty())
      return unit{};
    http::server_options where;
    where.address = options_.http.host;
    where.port = static_cast<std::uint16_t>(options_.http.port);
    auto tried = http::server::start(where, [](const http::request&, const http::responder&) {});
    return tried ? status{unit{}} : status{tried.error()};
  }

  /// Services get a share of the descriptors for connections.
  std::size_t service_links_max() const {
    return options_.service_listen.empty() ? 0 : node_->files().connections / 4;
  }

  status open_service_port(const http::handler& api) {
    if (options_.service_listen.empty())
      return unit{};
    const client_registry clients{node_->records()};
    auto made
      = service_port::start({.listen = options_.service_listen,
                             .node = node_->id(),
                             .links_max = service_links_max(),
                             .body_max = static_cast<std::size_t>(options_.request_body_max),
                             .clients = clients,
                             .serve = on_request_threads(identify_services(clients, api),
                                                         *requests_, node_->cluster() != nullptr),
                             .in_background = std::ref(*requests_),
                             .now = wall_ms});
    if (!made)
      return made.error();
    service_port_ = std::move(*made);
    return unit{};
  }

  std::size_t executor_links_max() const {
    return options_.executor_listen.empty() ? 0 : node_->files().connections / 4;
  }

  status open_executor_port(const http::handler& api) {
    if (options_.executor_listen.empty())
      return unit{};
    relayed_api for_steps{.serve = on_request_threads(login_.in_front_of(api), *requests_,
                                                      node_->cluster() != nullptr),
                          .body_max = static_cast<std::size_t>(options_.request_body_max)};
    auto opened = start_executor_port(*node_, options_.executor_listen, executor_links_max(),
                                      std::move(for_steps), std::ref(*requests_));
    if (!opened)
      return opened.error();
    executor_port_ = std::move(*opened);
    return unit{};
  }

  http::api_deps api_deps() {
    http::api_deps deps;
    deps.shards = this;
    deps.rows.shards = node_->shards();
    if (auto* cluster = node_->cluster()) {
      deps.rows.rows = [cluster](engine::shard_no shard) -> const engine::row_reader& {
        return cluster->rows().rows(shard);
      };
      deps.batched = [cluster](std::size_t page_size, const auto& view) {
        return run_batched(cluster->rows(), page_size, view);
      };
      deps.local_rows = [this](engine::shard_no shard) -> const engine::row_reader& {
        return *rows_[shard];
      };
      deps.cluster = this;
    } else
      deps.rows.rows = [this](engine::shard_no shard) -> const engine::row_reader& {
        return *rows_[shard];
      };
    deps.changes = changes_;
    deps.broker = node_->broker();
    deps.executors = node_->executors();
    deps.rows.describe_workers = [this](const auto& type, const auto& labels) {
      return jobs::why_no_worker(node_->broker()->counts(), type, labels);
    };
    deps.activity = node_->counters().keepers->activity;
    deps.requests = &request_meter_;
    deps.more_routes.emplace_back([this](http::route_table& to) {
      http::add_metrics_route(to, [this] { return scrape(); });
      add_settings_routes(to, *node_);
      backup::add_backup_routes(to, *backups_);
      doctor::add_doctor_routes(to, *node_, *checkup_, *monitor_, *problems_);
    });
    deps.now = deps.rows.now = wall_ms;
    deps.make_uuid = [] {
      thread_local uuid_source source;
      return source();
    };
    deps.language = process_language();
    deps.slow = node_->slow_lane();
    deps.engine_options = node_->engine_options();
    deps.rows.options = deps.engine_options.get();
    deps.rows.language = deps.language.get();
    deps.default_params = node_->settings().default_params();
    deps.protocol = [this] { return node_->protocol(); };
    deps.node = this;
    node_->credentials()->wire_up(deps);
    deps.rights.login_required = [this] { return node_->login_required(); };
    deps.records = node_->records();
    deps.blobs = node_->blob_store().service();
    deps.upload_blob = std::bind_front(&upload_router::upload, node_->blob_store().uploads());
    deps.on_blob_thread = std::bind_front(&blob_part::run, &node_->blob_store());
    deps.hook_warnings = [this, secrets = deps.secrets](const auto& asked, const auto& definition,
                                                        const auto& owner) {
      const auto records = node_->login_required() ? node_->records() : nullptr;
      auto warnings = hook_warnings(definition, {options_, asked, owner, *secrets, records.get()});
      warn_about_missing_pods(definition.steps, !options_.kubernetes_executor_image.empty(),
                              warnings);
      return warnings;
    };
    deps.later = [this](std::chrono::milliseconds pause, std::function<void()> call) {
      if (!waiting_calls_)
        return later_(pause, std::move(call));
      later_(pause, [this, call = std::move(call)] { (*waiting_calls_)(call); });
    };
    return deps;
  }

  void ask(engine::entity_id to, engine::message_ptr what, http::answer_handler done) override {
    node_->ask(std::move(to), std::move(what), std::move(done));
  }

  std::shared_ptr<void> open_reads(std::shared_ptr<std::atomic<std::int64_t>> age_ms) override {
    // On a node alone, all that is committed is applied.
    if (auto* cluster = node_->cluster())
      return std::make_shared<read_session>(&cluster->rows(), std::move(age_ms));
    return nullptr;
  }

  void describe(std::function<void(boost::json::object)> done) override {
    node_->cluster()->describe([paused = is_paused(), hold = describe_upgrade_hold(*node_),
                                done = std::move(done)](auto cluster) {
      cluster["paused"] = paused;
      cluster["upgrade_held"] = !hold.empty();
      if (!hold.empty())
        cluster["warnings"].as_array().emplace_back(hold);
      done(std::move(cluster));
    });
  }

  void make_token(std::int64_t valid_ms, std::int64_t uses, const std::string& caller,
                  std::function<void(result<std::string>)> done) override {
    node_->cluster()->make_token(valid_ms, uses, caller, std::move(done));
  }

  config::join_options join_options() const override {
    auto member = node_->settings().current();
    member.secret_key_file = credential_part::secret_key_file(*node_, options_);
    std::error_code ignored;
    const auto directory = std::filesystem::current_path(ignored);
    const auto own = config::without_cluster_values(member, node_->settings().state(), directory);
    return {config::join_options_of(own, directory).arguments,
            config::join_options_of(member, directory).notes};
  }

  /// Whether the server is set up for others than the account that runs it.
  bool is_shared() const {
    return !login_.is_private() || node_->cluster() != nullptr
           || !options_.executor_listen.empty() || !options_.service_listen.empty()
           || !options_.public_url.empty() || !options_.http_allowed_hosts.empty();
  }

  boost::json::object node_status() const override {
    auto fields = actors::node_status(*node_, options_.data, address(), started_);
    if (!options_.keep_project_files.empty())
      fields["keep_project_files"] = options_.keep_project_files;
    if (options_.local_server)
      fields["local_server"] = true;
    // A client cannot tell a tunnel from loopback, so it compares this with its own values.
    static const auto boot_id = worker::read_boot_id();
    if (!boot_id.empty() && !is_shared())
      fields["private_to"] = std::to_string(::geteuid()) + "@" + boot_id;
    return fields;
  }

  boost::json::array platform_problems() const override { return problems_->current(); }

  std::shared_ptr<const cluster::observation> observe_cluster() const override {
    // A list asks once for each running step.
    const auto polled = monitor_->current(std::chrono::seconds{1});
    return {polled, &polled->facts};
  }

  bool has_log_expired(engine::time_ms time) const override {
    return time < node_->settings().step_log_cutoff_time();
  }

  bool ending() const override { return draining_; }

  std::optional<error> not_ready() const override {
    if (draining_)
      return error{ec::unavailable, "this node is shutting down"};
    if (auto why = node_->trouble())
      return why;
    if (auto why = node_->blob_store().rejection())
      return why;
    if (!node_->is_operational())
      return error{ec::unavailable, node_->cluster()
                                      ? "this node is starting, or reaches fewer than half of the "
                                        "members or no shard leader; see 'tutti cluster status'"
                                      : "this node is starting"};
    if (const auto clock = node_->clock().status();
        clock.state == cluster::clock_state::unverified)
      return error{ec::unavailable, cluster::clock_warning(node_->id(), clock)};
    return unconfirmed_settings(*node_);
  }

  bool reaches_all_shards() const override { return node_->serving(); }

  std::vector<engine::shard_no> shards_without_replica() const {
    std::vector<engine::shard_no> out;
    for (engine::shard_no shard = 0; shard < node_->shards(); ++shard)
      if (const auto at = node_->store().position(shard); !at || at->applied == 0)
        out.push_back(shard);
    return out;
  }

  /// From the local replica, so that it needs no quorum and a list can call it for each run.
  bool is_paused() const {
    const auto pause = node_->store().get(0, engine::pause_key);
    return pause && *pause;
  }

  std::string describe_slots() const override {
    if (is_paused())
      return "the cluster is paused after a restore; resume it with 'tutti cluster resume'";
    if (options_.executor_listen.empty())
      return describe_own_slots();
    const std::string hint = "'tutti executor list' shows the executors and the queue";
    return options_.process_slots == 0 ? hint : describe_own_slots() + "; " + hint;
  }

  std::string describe_own_slots() const {
    auto text = node_->slots().describe(static_cast<std::size_t>(options_.process_slots))
                + " (option --process-slots)";
    if (const auto usage = node_->slots().resources(); usage.used != model::resources{})
      text += "; steps have reserved " + describe_resources(usage.used, usage.used) + ", out of "
              + describe_resources(usage.capacity, usage.used);
    if (!node_->cluster())
      return text;
    return "on node " + std::to_string(node_->id()) + ", " + text
           + "; 'tutti cluster status' has the other nodes";
  }

  result<http::log_text> read_log(const std::string& uuid, bool errors, std::int64_t offset,
                                  std::int64_t limit) const override {
    auto chunk = node_->runner().read_log(uuid, errors ? "stderr" : "stdout", offset, limit);
    if (chunk)
      return http::log_text{std::move(chunk->data), chunk->offset, chunk->next_offset,
                            chunk->skipped,         chunk->size,   std::move(chunk->time_marks)};
    auto* others = node_->cluster();
    if (!others || chunk.error().code != ec::not_found)
      return chunk.error();
    auto there = others->logs().fetch(uuid, errors, offset, limit);
    if (!there)
      return there.error();
    return http::log_text{std::move(there->text), there->from, there->next,
                          there->dropped,         there->size, std::move(there->time_marks)};
  }

  ::tutti::config::node_options options_;
  engine::time_ms started_ = 0;
  /// Requests may come before the server has said which port it got.
  std::atomic<std::uint16_t> port_{static_cast<std::uint16_t>(options_.http.port)};
  std::atomic<bool> draining_{false};
  std::shared_ptr<http::change_feed> changes_ = std::make_shared<http::change_feed>();
  http::request_meter request_meter_;
  std::unique_ptr<node> node_;
  std::optional<backup::backup_service> backups_;
  std::optional<doctor::checkup> checkup_;
  mutable std::optional<health_monitor> monitor_;
  std::unique_ptr<actors::platform_problems> problems_;
  std::optional<sample_saver> samples_;
  std::optional<source_scheduler> sources_;
  std::optional<sink_sender> sinks_;
  std::optional<bulk_runner> bulk_actions_;
  std::optional<environment_sweeper> environment_sweeper_;
  std::optional<token_notifier> token_notifier_;
  /// Shared, because the response of an entity may come after the service has ended.
  std::shared_ptr<call_pool> deployment_calls_ = std::make_shared<call_pool>(2);
  std::vector<std::unique_ptr<shard_rows>> rows_;
  /// In a cluster: reads for clients that wait, apart from new requests.
  std::optional<call_pool> waiting_calls_;
  later later_;
  login_part login_;
  std::unique_ptr<http::shell_api> shell_;
  std::optional<call_pool> requests_;
  std::unique_ptr<service_port> service_port_;
  std::unique_ptr<service_port> executor_port_;
  // Last: it stops first, so that no request finds a part missing.
  std::unique_ptr<http::server> server_;
  std::unique_ptr<http::server> admin_socket_;
};

} // namespace

result<std::unique_ptr<service>> service::start(const ::tutti::config::node_options& options) {
  auto made = std::make_unique<node_service>(options);
  if (auto ok = made->open(); !ok)
    return ok.error();
  return std::unique_ptr<service>{std::move(made)};
}

} // namespace tutti::actors
