#include "actors/node/blobs/blob_part.hpp"

#include "actors/executors/blobs/owned_store.hpp"
#include "actors/executors/blobs/s3_client.hpp"
#include "actors/node/blobs/storage_quota.hpp"
#include "actors/node/blobs/upload_router.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/node.hpp"
#include "actors/node/node_reads.hpp"
#include "actors/node/proxy_settings.hpp"
#include "actors/node/restore_pause.hpp"
#include "actors/node/settings/settings_part.hpp"
#include "actors/node/uuid.hpp"
#include "actors/shard/entity/shard_rows.hpp"
#include "actors/transport/peer/durable_file.hpp"
#include "config/load/environment.hpp"
#include "runtime/base/log.hpp"
#include "runtime/views/survey/object_sample.hpp"

#include <fmt/format.h>

#include <deque>
#include <fstream>

// This directory connects a node to the blob store, routes uploads, and enforces the storage quotas
// of projects.
//
// This file connects the blob service to a node. It chooses the backend from the options: S3, a
// shared directory, the data directory of a single node, or rows in a cluster without a store. It
// refuses to start if existing blobs would become unreachable. Uploads and reads have separate
// threads, so a store that hangs on writes does not block reads.
//
// Removing a run only records that its objects are to be deleted. A background task deletes them
// for the shards that this node leads, and then confirms that, so neither a crash nor an outage of
// the store leaks objects.
namespace tutti::actors {

namespace {

constexpr std::size_t blob_threads = 12;
constexpr std::chrono::seconds blob_collection_interval{5};
constexpr std::chrono::milliseconds blob_verification_interval{100};
constexpr std::size_t blob_deletions_per_batch = 100;
constexpr std::size_t expired_logs_per_round = 1000;

/// The object store (null in a cluster without one), and the directory in which uploads are
/// assembled. `is_in_data_directory` says whether that directory is in the node's own.
struct blob_backend {
  std::unique_ptr<blobs::markable_store> objects{};
  std::filesystem::path staging{};
  bool is_in_data_directory = true;
};

result<blob_backend> open_s3_backend(const config::node_options& options) {
  const auto location = config::parse_s3_location(options.blob_store, options);
  if (!location)
    return bad_request("blob-store: " + location.error().message);
  auto settings = TUTTI_TRY(blobs::s3_settings_of(*location, config::process_environment()));
  settings.route.proxy = proxy_of(options);
  log::info("blob-store", {{"url", settings.bucket_url + '/' + location->prefix}});
  return blob_backend{blobs::make_s3_store(std::make_unique<blobs::s3_client>(std::move(settings))),
                      default_blob_directory(options.data) / blobs::uploads_directory / "local"};
}

/// The directory in which this node assembles its uploads to a shared directory, and which it
/// empties at each start. A restored copy has the same node numbers as its original, so the name
/// also has a random part, which the data directory keeps.
std::string upload_directory_name(const node& owner, const std::filesystem::path& data) {
  constexpr std::size_t random_chars = 8;
  const auto file = data / "upload-id";
  std::string random;
  std::ifstream{file} >> random;
  if (random.size() != random_chars) {
    random = uuid_source{}().substr(0, random_chars);
    // If the disk is full, the name only lasts for this process.
    static_cast<void>(write_durable_file(file, random + '\n'));
  }
  return fmt::format("{}-{}", owner.id(), random);
}

result<blob_backend> open_blob_backend(const node& owner, const config::node_options& options) {
  if (config::is_s3_url(options.blob_store))
    return open_s3_backend(options);
  if (options.blob_store.empty()) {
    const auto root = default_blob_directory(options.data);
    return blob_backend{owner.cluster() ? nullptr : blobs::make_folder_store(root),
                        root / blobs::uploads_directory / "local"};
  }
  const auto uploads = std::filesystem::path{options.blob_store} / blobs::uploads_directory;
  if (const auto ok = make_durable_folder(uploads); !ok)
    return bad_request("blob-store cannot be used: " + ok.error().message);
  return blob_backend{blobs::make_folder_store(options.blob_store),
                      uploads / upload_directory_name(owner, options.data), false};
}

std::vector<cluster::node_no> upload_peers_of(cluster_part* cluster) {
  std::vector<cluster::node_no> up;
  if (cluster)
    for (const auto& peer : cluster->links().peers())
      if (peer.up)
        up.push_back(peer.node);
  return up;
}

blobs::catalog_deps blob_catalog_deps(node& owner) {
  const auto local = std::make_shared<std::deque<shard_rows>>();
  for (engine::shard_no shard = 0; !owner.cluster() && shard < owner.shards(); ++shard)
    local->emplace_back(owner.rows(), shard);
  return {owner.shards(),
          [&owner, local](engine::shard_no shard) -> const engine::row_reader& {
            return owner.cluster() ? owner.cluster()->rows().rows(shard) : (*local)[shard];
          },
          [&owner](engine::entity_id receiver, engine::message_ptr request,
                   std::function<void(result<engine::answer>)> done) {
            owner.ask(std::move(receiver), std::move(request), std::move(done));
          },
          std::bind_front(&storage_quota::admit, std::make_shared<storage_quota>(owner))};
}

blobs::owner_deps store_owner_deps(node& owner, const config::node_options& options) {
  return {.location = options.blob_store,
          .in_cluster = owner.cluster() != nullptr,
          .records = owner.records(),
          .sample_objects = [&owner] { return read_shards(owner, engine::views::sample_objects); },
          .make_uuid = [] { return uuid_source{}(); },
          .now_ms = wall_ms,
          .is_paused = [&owner] { return is_paused(owner); }};
}

} // namespace

std::filesystem::path default_blob_directory(const std::filesystem::path& data) {
  return data / "blobs";
}

status check_default_blobs(const config::node_options& options, bool in_cluster) {
  const auto directory = default_blob_directory(options.data);
  std::error_code ignored;
  const auto is_in_use = options.blob_store.empty()
                           ? !in_cluster
                           : std::filesystem::equivalent(directory, options.blob_store, ignored);
  if (is_in_use || !blobs::has_objects(directory))
    return unit{};
  return bad_request(fmt::format(
    "{} holds values and files of runs, which {}. Move its contents to {}, and start again",
    directory.native(),
    options.blob_store.empty() ? "other nodes of a cluster cannot read"
                               : "this node no longer reads because blob-store is set",
    options.blob_store.empty() ? "a shared directory or an S3 bucket, set blob-store to it"
                               : options.blob_store));
}

result<std::shared_ptr<blob_part>> blob_part::make(node& owner,
                                                   const config::node_options& options) {
  auto backend = TUTTI_TRY(open_blob_backend(owner, options));
  auto staging = std::make_unique<blobs::staging_area>(std::move(backend.staging),
                                                       backend.is_in_data_directory,
                                                       options.reserve_disk_bytes);
  std::unique_ptr<blobs::object_store> objects;
  blobs::owned_store* owned = nullptr;
  if (options.blob_store.empty()) {
    objects = std::move(backend.objects);
  } else {
    auto guarded = std::make_unique<blobs::owned_store>(std::move(backend.objects),
                                                        store_owner_deps(owner, options));
    owned = guarded.get();
    objects = std::move(guarded);
  }
  return std::make_shared<blob_part>(owner,
                                     std::make_shared<blobs::blob_service>(blob_catalog_deps(owner),
                                                                           std::move(objects),
                                                                           std::move(staging)),
                                     owned);
}

blob_part::blob_part(node& owner, std::shared_ptr<blobs::blob_service> service,
                     blobs::owned_store* store)
  : node_(owner),
    service_(std::move(service)),
    store_(store) {
  auto* cluster = owner.cluster();
  uploads_ = std::make_shared<upload_router>(upload_router::dependencies{
    .service = service_,
    .run = std::bind_front(&blob_part::run_on, this, std::ref(upload_pool_)),
    .peers = std::bind_front(upload_peers_of, cluster),
    .send = [cluster](cluster::node_no to, shard_word kind, std::string_view payload) {
      return cluster->links().send(to, link::lane::bulk, kind_of(kind), payload);
    }});
  if (cluster)
    cluster->wire_up(uploads_);
}

std::optional<error> blob_part::rejection() const {
  return store_ ? store_->rejection() : std::nullopt;
}

std::optional<error> blob_part::problem() const {
  return store_ ? store_->problem() : std::nullopt;
}

blob_part::~blob_part() {
  stop();
}

void blob_part::start() {
  first_collection_ = background_task::clock::now() + blob_collection_interval;
  task_.start(blob_verification_interval);
}

void blob_part::stop() {
  {
    const std::lock_guard guard{lock_};
    task_.request_stop();
  }
  service_->stop();
  if (pool_)
    pool_->stop();
  if (upload_pool_)
    upload_pool_->stop();
  task_.stop();
}

void blob_part::run(std::function<void()> task) {
  run_on(pool_, std::move(task));
}

void blob_part::run_on(std::optional<call_pool>& pool, std::function<void()> task) {
  const std::lock_guard guard{lock_};
  if (task_.is_stopping())
    return;
  if (!pool)
    pool.emplace(blob_threads);
  (*pool)(std::move(task));
}

bool blob_part::leads(engine::shard_no shard) const {
  auto* cluster = node_.cluster();
  return !cluster || cluster->links().leaders().find(shard).node == node_.id();
}

engine::blob_totals blob_part::totals() const {
  engine::blob_totals sum;
  for (engine::shard_no shard = 0; shard < node_.shards(); ++shard) {
    if (!leads(shard))
      continue;
    if (const auto one = engine::read_blob_totals(shard_rows{node_.rows(), shard})) {
      sum.count += one->count;
      sum.row_bytes += one->row_bytes;
      sum.object_bytes += one->object_bytes;
      sum.pending_deletions += one->pending_deletions;
    }
  }
  return sum;
}

status blob_part::expire_logs(engine::shard_no shard) {
  const auto cutoff_time = node_.settings().step_log_cutoff_time();
  if (!store_ || !leads(shard) || cutoff_time == 0)
    return unit{};
  const auto expired = TUTTI_TRY(
    engine::read_member_logs(shard_rows{node_.rows(), shard}, cutoff_time, expired_logs_per_round));
  for (const auto& release : expired)
    TUTTI_TRY(service_->release_log(release));
  return unit{};
}

/// A release is never taken back, so even a former leader with old rows deletes nothing wrong.
status blob_part::collect_shard(engine::shard_no shard) {
  TUTTI_TRY(expire_logs(shard));
  const shard_rows rows{node_.rows(), shard};
  while (leads(shard)) {
    const auto totals = engine::read_blob_totals(rows);
    if (!totals || totals->pending_deletions == 0)
      break;
    auto scopes = engine::read_blob_deletions(rows, blob_deletions_per_batch);
    auto objects = engine::read_released_objects(rows, blob_deletions_per_batch);
    if (!scopes || !objects)
      return scopes ? objects.error() : scopes.error();
    const auto is_last_batch = std::max(scopes->size(), objects->size()) < blob_deletions_per_batch;
    if (auto ok = service_->delete_released(shard, {std::move(*scopes), std::move(*objects)});
        !ok || is_last_batch)
      return ok;
  }
  return unit{};
}

background_task::time_point blob_part::step(background_task::time_point now) {
  if (now >= first_collection_) {
    collect();
    return background_task::clock::now() + blob_collection_interval;
  }
  // Until the first collection, try often to verify that the store belongs to this cluster.
  if (!store_ || store_->is_verified() || store_->rejection())
    return first_collection_;
  // The first attempts fail until the shards have leaders.
  static_cast<void>(store_->verify());
  return background_task::clock::now() + blob_verification_interval;
}

void blob_part::collect() {
  if (store_ && store_->verify())
    store_->probe_after_failure();
  service_->discard_abandoned();
  uploads_->expire();
  if (store_ && !store_->check_resumed())
    return;
  // A failure ends the round. The next round starts with the next shard, so that none starves.
  status ok = unit{};
  for (engine::shard_no visited = 0; ok && visited < node_.shards(); ++visited) {
    last_shard_ = static_cast<engine::shard_no>((last_shard_ + 1) % node_.shards());
    ok = collect_shard(last_shard_);
  }
  if (!ok && !was_failing_)
    log::warning("blob-deletion-failed", {{"why", ok.error().message}});
  was_failing_ = !ok;
}

std::shared_ptr<engine::blob_client> node::blobs() const {
  return blobs_->service();
}

} // namespace tutti::actors
