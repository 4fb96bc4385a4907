#include "actors/admin/backup/backup_writer.hpp"

#include "actors/executors/blobs/parallel_calls.hpp"
#include "actors/executors/blobs/sha256.hpp"
#include "runtime/base/invariant.hpp"
#include "runtime/base/log.hpp"
#include "runtime/cluster/protocol.hpp"
#include "storage/journal/checksum.hpp"
#include "storage/journal/row_batch.hpp"
#include "storage/journal/snapshot_chunk.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

// Writes a chain of backups while the cluster keeps running. The first backup has a *base* (all
// rows) of each shard. Each later one adds the log entries since the previous backup, in
// *segments*. format.hpp describes the files.
//
// Shards are copied at different moments, so a naive copy could hold the receipt of a message that
// its sender has not sent yet. The writer therefore follows the message counters in the outbox and
// inbox rows, and includes further log entries of lagging shards until all counters agree. For
// example, if shard 2 has received message 7 of shard 1, shard 1 is advanced until it has sent
// message 7. The positions at which the writer stops are the backup's *marks*. If a shard's changes
// were discarded before they were fetched, that shard gets a new base.
//
// A log entry passes three stages. It is *fetched* into its shard's queue, *included* in the open
// draft of the next backup, and *written* in a segment. Files are named by their digest, and all
// chains in the same *set* (a directory of the location) share them.
//
// When the marks are reached, the draft is closed, and later entries go to a new one. The manifest
// is written last, so an interrupted backup does not exist for readers. Unwritten work stays in its
// draft, and the next call continues it.
namespace tutti::backup {

namespace {

constexpr std::size_t base_file_average_bytes = std::size_t{1} << 20U;
constexpr std::size_t base_file_max_bytes = std::size_t{8} << 20U;
constexpr std::size_t segment_bytes = std::size_t{4} << 20U;
constexpr std::size_t base_batch_bytes = std::size_t{16} << 20U;
constexpr std::size_t blob_batch_size = 4096;
constexpr time_ms follow_interval_ms = 500;
constexpr std::size_t chain_length_max = 2000;
constexpr std::size_t chain_change_bytes_min = std::size_t{256} << 20U;
constexpr time_ms blob_retry_backoff_min_ms = 1000;
constexpr time_ms blob_retry_backoff_max_ms = 600'000;
constexpr time_ms blob_retry_duration_max_ms = 2000;
constexpr int mark_attempts_max = 8;
constexpr int pages_per_fetch_max = 64;

/// Whether a file of a base ends after this row. The content decides where a file ends, so that a
/// changed row does not shift the later files and an unchanged range of rows gives a file that the
/// set already has. The hash of the key acts as a dice roll: a row of 1 KiB ends the file with a
/// probability of 1 in 1,024, so files have about 1 MiB.
bool ends_base_file(const storage::row_op& row, std::size_t file_bytes) {
  return storage::crc32c(row.key) % base_file_average_bytes < row.key.size() + row.value.size()
         || file_bytes >= base_file_max_bytes;
}

error changes_too_fast() {
  return {ec::overloaded, "the data changes faster than the backup can copy it; try again, or use "
                          "a faster backup location"};
}

} // namespace

backup_writer::backup_writer(std::shared_ptr<archive> target, backup_source& source,
                             writer_settings settings)
  : target_(std::move(target)),
    source_(source),
    settings_(std::move(settings)),
    copier_(*target_, settings_.set, std::bind_front(&backup_source::read_blob, &source_),
            [this] { return report_progress(); }),
    shards_(settings_.shards),
    counters_(settings_.shards, message_counters{settings_.shards}) {}

result<manifest> backup_writer::write_backup() {
  // Finish the previous backup first, if an error has interrupted its writing.
  if (closed_)
    TUTTI_TRY(publish(*closed_));
  // Retry before the marks are set. If a blob turns out to have expired, this backup then includes
  // the deletion of its row.
  TUTTI_TRY(retry_lost_blobs());
  const auto time = TUTTI_TRY(reach_marks());
  auto& content = open_.content;
  // Nothing has changed since the previous backup, so no new one is needed.
  if (content.bases.empty() && content.segments.empty() && open_.entries.empty()
      && latest_.lost_blobs == std::ssize(lost_blobs_))
    return latest_;
  settings_.latest_time = std::max(time, settings_.latest_time + 1);
  content.name = to_string({settings_.latest_time, settings_.set});
  content.parent = latest_.name;
  content.source = settings_.source_id;
  content.protocol = settings_.protocol ? settings_.protocol() : cluster::spoken.max;
  content.login_required = settings_.login_required;
  for (const auto& shard : shards_)
    content.marks.push_back(shard.position);
  closed_ = std::exchange(open_, {});
  TUTTI_TRY(publish(*closed_));
  return latest_;
}

status backup_writer::follow() {
  // Writing first bounds the memory while the location cannot be reached.
  auto ok = write_segments(open_, false);
  if (ok)
    ok = fetch(false);
  last_follow_ = source_.now();
  if (ok)
    ok = include_queued();
  report_pending_blobs();
  return ok;
}

void backup_writer::report_pending_blobs() const {
  if (settings_.on_pending_blobs)
    settings_.on_pending_blobs(open_.blobs.size() + (closed_ ? closed_->blobs.size() : 0));
}

chain_files backup_writer::take_files() {
  return std::exchange(files_, {.set = settings_.set});
}

status backup_writer::check_latest_manifest() const {
  TUTTI_TRY(required_size(*target_, manifest_key(latest_.name)));
  return unit{};
}

bool backup_writer::is_chain_long() const {
  return chain_length_ >= chain_length_max
         || change_bytes_ > std::max(base_bytes_, chain_change_bytes_min);
}

// -- bases ----------------------------------------------------------------------------------------

bool backup_writer::has_all_bases() const {
  return std::all_of(shards_.begin(), shards_.end(),
                     [](const shard_progress& shard) { return shard.has_base; });
}

status backup_writer::copy_missing_bases() {
  for (shard_no shard = 0; shard < settings_.shards; ++shard) {
    if (shards_[shard].has_base)
      continue;
    if (auto ok = copy_base(shard); !ok) {
      shards_[shard] = {};
      return ok;
    }
  }
  return unit{};
}

status backup_writer::copy_base(shard_no shard) {
  // After a failure, what is left must be written before more is collected.
  TUTTI_TRY(write_base_files(open_, false));
  copier_.expect_old_blobs(true);
  const auto snapshot = TUTTI_TRY(source_.snapshot(shard));
  const auto header = snapshot->header();
  // The changes of this shard are collected from now on, also while its base is being copied.
  shards_[shard] = {.has_base = true, .position = {header.applied, header.applied_term}};
  shard_base base{.shard = shard, .index = header.applied};
  message_counters counters{settings_.shards};
  std::vector<storage::row_op> rows;
  std::size_t file_bytes = 0;
  const auto end_file = [&]() -> status {
    base_bytes_ += std::exchange(file_bytes, 0);
    auto content = storage::encode_rows(std::exchange(rows, {}));
    base.files.push_back(blobs::sha256_hex(content));
    open_.base_files.push_back({base.files.back(), std::move(content)});
    auto written = write_base_files(open_, false);
    if (written)
      written = report_progress();
    return written ? copy_blobs(open_, false) : written;
  };
  auto ok = storage::read_snapshot(
    *snapshot, [&](std::string_view key, std::string_view value) -> status {
      // The members of the cluster are left out, because a restore starts as a single node.
      if (is_membership_row(key))
        return unit{};
      const auto& row = rows.emplace_back(storage::put_row(std::string{key}, std::string{value}));
      counters.observe(row);
      if (auto blob = object_of_row(row))
        open_.blobs.push_back(std::move(*blob));
      file_bytes += key.size() + value.size();
      return ends_base_file(row, file_bytes) ? end_file() : unit{};
    });
  if (ok && !rows.empty())
    ok = end_file();
  TUTTI_TRY(ok);
  counters_[shard].merge(counters);
  open_.content.bases.push_back(std::move(base));
  return unit{};
}

// -- marks ----------------------------------------------------------------------------------------

/// Includes log entries until the shards are consistent with each other. Returns a time such that
/// everything that was committed before it is included. It starts over if a shard has lost its base
/// meanwhile.
result<time_ms> backup_writer::reach_marks() {
  for (auto attempt = 0; attempt < mark_attempts_max; ++attempt) {
    auto ok = copy_missing_bases();
    if (ok)
      ok = write_segments(open_, false);
    const auto time = source_.now();
    if (ok)
      ok = fetch(true);
    if (ok)
      ok = include_queued();
    if (ok && !settings_.skips_marks)
      ok = advance_to_consistency();
    TUTTI_TRY(ok);
    if (has_all_bases())
      return time;
  }
  return changes_too_fast();
}

/// Fetches and includes entries of lagging shards until the message counters agree.
///
/// This ends under any load: what was committed at one instant is consistent, and no shard is
/// advanced beyond the instant at which the last of the included entries was fetched.
status backup_writer::advance_to_consistency() {
  for (auto fetches = 0; has_all_bases();) {
    const auto has_advanced = TUTTI_TRY(advance_lagging_shards());
    if (has_advanced)
      continue;
    const auto inconsistency = describe_inconsistency(counters_);
    if (inconsistency.empty())
      break;
    if (++fetches > mark_attempts_max)
      return error{ec::corrupt, "the shards have no consistent state: " + inconsistency};
    TUTTI_TRY(fetch(true));
  }
  return unit{};
}

/// Includes queued entries of each shard while the counters of another shard show that it is
/// behind. Returns whether it has included any.
result<bool> backup_writer::advance_lagging_shards() {
  auto has_advanced = false;
  for (shard_no shard = 0; shard < settings_.shards; ++shard)
    while (!shards_[shard].queued.empty() && find_later_peer(counters_, shard)) {
      TUTTI_TRY(include_next(shard));
      has_advanced = true;
    }
  return has_advanced;
}

// -- changes --------------------------------------------------------------------------------------

/// Appends new log entries to the queues of the shards. With `is_current`, they reach everything
/// that was committed before the call. A shard whose next entry is no longer available loses its
/// base.
status backup_writer::fetch(bool is_current) {
  for (auto pages = 0; pages < pages_per_fetch_max; ++pages) {
    std::vector<change_cursor> cursors;
    for (shard_no shard = 0; shard < settings_.shards; ++shard)
      if (const auto& progress = shards_[shard]; progress.has_base)
        cursors.push_back({shard, progress.position.index + progress.queued.size()});
    auto page = TUTTI_TRY(source_.changes(cursors, is_current));
    for (auto& entry : page.entries)
      shards_.at(entry.shard).queued.push_back(std::move(entry));
    for (const auto shard : page.gaps)
      shards_.at(shard) = {};
    if (!page.has_more)
      return unit{};
  }
  const auto ok = include_queued();
  return ok ? changes_too_fast() : ok;
}

/// Moves the first queued entry of a shard into the open draft, and notes its counters and blobs.
status backup_writer::include_next(shard_no shard) {
  auto& progress = shards_[shard];
  auto& entry = progress.queued.front();
  invariant(entry.position.index == progress.position.index + 1, "a backup skips no log entry");
  auto rows = TUTTI_TRY(storage::decode_rows(entry.rows));
  if (std::erase_if(rows, [](const auto& row) { return is_membership_row(row.key); }) > 0)
    entry.rows = storage::encode_rows(rows);
  for (const auto& row : rows) {
    counters_[shard].observe(row);
    if (auto blob = object_of_row(row))
      open_.blobs.push_back(std::move(*blob));
  }
  progress.position = entry.position;
  change_bytes_ += entry.rows.size();
  open_.entries.push_back(std::move(entry));
  progress.queued.pop_front();
  return unit{};
}

status backup_writer::include_queued() {
  for (shard_no shard = 0; shard < settings_.shards; ++shard)
    while (!shards_[shard].queued.empty())
      TUTTI_TRY(include_next(shard));
  return unit{};
}

/// Called during long copies. It keeps collecting changes, which the source would otherwise
/// discard, and lets the owner cancel the backup.
status backup_writer::report_progress() {
  // A failure that lasts is reported when the marks are set.
  if (source_.now() - last_follow_ >= follow_interval_ms)
    static_cast<void>(follow());
  return settings_.on_progress ? settings_.on_progress() : unit{};
}

// -- files ----------------------------------------------------------------------------------------

/// Writes what is left of a closed draft, and then its manifest.
status backup_writer::publish(draft& backup) {
  auto ok = write_segments(backup, true);
  if (ok)
    ok = write_base_files(backup, true);
  if (ok)
    ok = copy_blobs(backup, true);
  backup.content.lost_blobs = std::ssize(lost_blobs_);
  if (ok)
    ok = write_manifest(*target_, backup.content);
  TUTTI_TRY(ok);
  latest_ = std::move(backup.content);
  files_.add(latest_);
  closed_.reset();
  copier_.expect_old_blobs(false);
  ++chain_length_;
  return unit{};
}

/// Writes the included entries in segments of about 4 MiB. A smaller rest stays in the draft,
/// unless `also_partial` is set.
status backup_writer::write_segments(draft& backup, bool also_partial) {
  auto& entries = backup.entries;
  while (!entries.empty()) {
    auto end = entries.begin();
    std::size_t bytes = 0;
    for (; end != entries.end() && bytes < segment_bytes; ++end)
      bytes += end->rows.size();
    if (bytes < segment_bytes && !also_partial)
      break;
    rows_file file{.content = encode_segment(std::vector<shard_entry>(entries.begin(), end))};
    file.sha256 = blobs::sha256_hex(file.content);
    const auto written = TUTTI_TRY(write_rows_file(file));
    backup.content.written_bytes += written;
    backup.content.segments.push_back(file.sha256);
    entries.erase(entries.begin(), end);
  }
  return unit{};
}

/// Writes the collected base files in parallel. Without `also_few`, it waits until they fill a
/// batch.
status backup_writer::write_base_files(draft& backup, bool also_few) {
  auto& files = backup.base_files;
  std::size_t bytes = 0;
  for (const auto& file : files)
    bytes += file.content.size();
  if (bytes < base_batch_bytes && !also_few)
    return unit{};
  std::vector<std::int64_t> written(files.size());
  auto ok = blobs::call_in_parallel(files.size(),
                                    {.calls_max = target_->concurrency(),
                                     .on_progress = [this] { return report_progress(); }},
                                    [&](std::size_t index) -> status {
                                      const auto size = TUTTI_TRY(write_rows_file(files[index]));
                                      written[index] = size;
                                      return unit{};
                                    });
  backup.content.written_bytes += std::reduce(written.begin(), written.end());
  if (ok)
    files.clear();
  return ok;
}

/// Returns the bytes written. A file that the set already has is read back, and replaced if it is
/// damaged.
result<std::int64_t> backup_writer::write_rows_file(const rows_file& file) const {
  const auto existing = read_rows_file(*target_, settings_.set, file.sha256);
  if (existing)
    return std::int64_t{0};
  if (existing.error().code != ec::corrupt)
    return existing.error();
  const auto packed = TUTTI_TRY(pack_rows_file(file.content));
  TUTTI_TRY(put_bytes(*target_, rows_key(settings_.set, file.sha256), packed));
  return std::int64_t{std::ssize(packed)};
}

/// Copies the queued blobs in batches. Without `also_few`, an incomplete batch stays queued.
status backup_writer::copy_blobs(draft& backup, bool also_few) {
  auto& queue = backup.blobs;
  // Copy only the blobs that are queued now. With those that arrive meanwhile, this might never
  // end.
  for (auto left = queue.size(); left >= (also_few ? 1 : blob_batch_size);) {
    report_pending_blobs();
    std::vector<blob_copy> batch;
    for (; left > 0 && batch.size() < blob_batch_size; --left)
      batch.push_back({queue[batch.size()]});
    auto ok = copier_.copy(batch);
    queue.erase(queue.begin(), queue.begin() + std::ssize(batch));
    for (auto& copy : batch) {
      if (copy.outcome == blob_copy::state::pending)
        queue.push_front(std::move(copy.blob));
      else
        record_copy(backup.content, copy);
    }
    report_pending_blobs();
    if (ok)
      ok = report_progress();
    TUTTI_TRY(ok);
  }
  return unit{};
}

void backup_writer::record_copy(manifest& content, const blob_copy& copy) {
  const auto name = blob_name(copy.blob);
  content.written_bytes += copy.written_bytes;
  if (copy.outcome == blob_copy::state::copied) {
    files_.add(copy.blob, time_of(latest_));
  } else {
    content.missing_blobs.push_back(copy.blob.sha256);
    if (!lost_blobs_.contains(name))
      log::warning("backup-blob-missing",
                   {{"sha256", copy.blob.sha256}, {"blob", name}, {"why", copy.cause}});
  }
  if (copy.outcome == blob_copy::state::expired)
    content.expired_blobs.push_back(name);
  if (copy.outcome == blob_copy::state::lost)
    lost_blobs_.emplace(name, copy.blob);
  else
    lost_blobs_.erase(name);
}

/// Tries again to copy the lost blobs, with a backoff: somebody may have restored them, or they may
/// have expired. The time is limited, so that many lost blobs do not delay the backup of the rows;
/// the next call continues with the next blob.
status backup_writer::retry_lost_blobs() {
  const auto start = source_.now();
  if (lost_blobs_.empty() || start < next_blob_retry_)
    return unit{};
  for (auto next = lost_blobs_.upper_bound(last_retried_blob_); next != lost_blobs_.end();) {
    if (source_.now() - start > blob_retry_duration_max_ms)
      return unit{};
    std::vector<blob_copy> batch;
    for (; next != lost_blobs_.end() && batch.size() < target_->concurrency(); ++next)
      batch.push_back({next->second});
    TUTTI_TRY(copier_.copy(batch));
    for (const auto& copy : batch) {
      last_retried_blob_ = blob_name(copy.blob);
      open_.content.written_bytes += copy.written_bytes;
      if (copy.outcome == blob_copy::state::copied)
        files_.add(copy.blob, time_of(latest_));
      if (copy.outcome != blob_copy::state::lost)
        lost_blobs_.erase(last_retried_blob_);
    }
  }
  last_retried_blob_.clear();
  blob_retry_backoff_ms_ = lost_blobs_.empty()
                             ? 0
                             : std::clamp(2 * blob_retry_backoff_ms_, blob_retry_backoff_min_ms,
                                          blob_retry_backoff_max_ms);
  next_blob_retry_ = source_.now() + blob_retry_backoff_ms_;
  return unit{};
}

} // namespace tutti::backup
