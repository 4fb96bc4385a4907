#include "actors/executors/blobs/blob_service.hpp"

#include "actors/executors/blobs/blob_names.hpp"
#include "actors/executors/blobs/file_io.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/messages/blob_reasons.hpp"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>

// The entry point of this directory: the store for code bundles, and for the large values, files
// and logs of runs. A blob is named by its SHA-256 within a *scope*, which is the instance that
// owns it, or the workflow for a bundle. Its *manifest* is the row that says that it exists, and
// where. The bytes of bundles are stored as replicated rows. Other blobs go to the object store (a
// directory or S3), or to rows if there is none.
//
// An upload is assembled and hashed in a staging file, and is rejected if its digest differs. Then
// three steps follow in order: note that the scope may have objects, write the object, and record
// its manifest. After a crash, there is therefore no manifest without bytes, and no object that
// outlives its instance. If a manifest exists but its bytes are missing or wrong, a read reports
// lost data, not "not found".
namespace tutti::blobs {

namespace {

std::string object_key(const model::blob_scope& scope, const std::string& sha256) {
  return object_directory(scope) + '/' + sha256;
}

std::string upload_key(const upload_piece& piece) {
  return fmt::format("{}/{}/{}", object_key(piece.scope, piece.sha256), piece.size,
                     piece.upload_id);
}

status check_piece(const upload_piece& piece) {
  TUTTI_TRY(check_blob_name(piece.scope, piece.sha256));
  if (piece.size < 0 || piece.offset < 0 || piece.offset > piece.size - std::ssize(piece.bytes))
    return bad_request(fmt::format("a piece of {} bytes at offset {} does not fit into a blob of "
                                   "{} bytes",
                                   piece.bytes.size(), piece.offset, piece.size));
  // Check a whole blob now. If a blob with this digest exists already, the upload is skipped, and
  // wrong bytes would go unnoticed.
  if (std::ssize(piece.bytes) == piece.size)
    if (const auto actual = sha256_hex(piece.bytes); actual != piece.sha256)
      return digest_mismatch(piece.sha256, "its bytes have the digest " + actual);
  return unit{};
}

} // namespace

blob_service::blob_service(catalog_deps catalog, std::unique_ptr<object_store> objects,
                           std::unique_ptr<staging_area> staging)
  : catalog_(std::move(catalog)),
    objects_(std::move(objects)),
    staging_(std::move(staging)),
    read_ahead_(std::bind_front(&object_store::read, objects_.get())) {}

void blob_service::discard_abandoned() {
  staging_->discard_abandoned();
  read_ahead_.discard_idle();
}

void blob_service::stop() {
  stopping_ = true;
  if (objects_)
    objects_->stop();
  catalog_.stop();
}

error blob_service::count_failure(error failure) {
  if (failure.code == ec::disk_full)
    ++counters_.full_disk_failures;
  else if (failure.reason == error_reason::blob_store_unavailable)
    ++counters_.store_failures;
  else if (failure.reason == error_reason::blob_digest_mismatch)
    ++counters_.digest_mismatches;
  else if (failure.reason == error_reason::blob_data_lost)
    ++counters_.lost_blobs;
  return failure;
}

// -- reading --------------------------------------------------------------------------------------

result<stored_blob> blob_service::find(const model::blob_scope& scope, const std::string& sha256) {
  TUTTI_TRY(check_blob_name(scope, sha256));
  const auto manifest = TUTTI_TRY(catalog_.find(scope, sha256));
  if (manifest)
    return stored_blob{scope, sha256, manifest->size, manifest->is_object, manifest->checksum};
  const auto ok = catalog_.check_scope(scope);
  return ok ? blob_not_found(scope, sha256) : ok.error();
}

result<std::string> blob_service::read_object(const stored_blob& blob, std::int64_t offset,
                                              std::int64_t length, std::int64_t end) {
  const auto key = object_key(blob.scope, blob.sha256);
  return objects_->has_latency()
           ? read_ahead_.read(key, offset, length, std::clamp(end, offset + length, blob.size))
           : objects_->read(key, offset, length);
}

result<std::string> blob_service::read_range(const stored_blob& blob, std::int64_t offset,
                                             std::int64_t length, std::int64_t end) {
  if (offset < 0)
    return bad_request("the offset in a blob must not be negative");
  length = std::min(length, blob.size - offset);
  if (length <= 0)
    return std::string{};
  if (blob.is_object && !objects_)
    return count_failure(with_reason(
      {ec::unavailable,
       fmt::format("blob {} of {} is in a blob store that this node does not have; set the option "
                   "blob-store on all nodes",
                   blob.sha256, model::to_string(blob.scope))},
      error_reason::blob_store_unavailable));
  auto bytes = blob.is_object ? read_object(blob, offset, length, end)
                              : catalog_.read_rows(blob.scope, blob.sha256, offset, length);
  if (bytes && std::ssize(*bytes) == length) {
    counters_.read_bytes += length;
    return bytes;
  }
  if (!bytes && bytes.error().code != ec::not_found)
    return count_failure(bytes.error());
  // The bytes are missing. That is data loss only if the manifest still exists: retention may have
  // removed the blob since the caller found it.
  TUTTI_TRY(find(blob.scope, blob.sha256));
  return count_failure(
    blob_data_lost(blob.scope, blob.sha256, bytes ? "it is too short" : bytes.error().message));
}

result<std::int64_t> blob_service::size_of(const model::blob_scope& scope,
                                           const std::string& sha256) {
  const auto blob = TUTTI_TRY(find(scope, sha256));
  return blob.size;
}

result<std::string> blob_service::read(const model::blob_scope& scope, const std::string& sha256,
                                       std::int64_t offset, std::int64_t length) {
  const auto blob = find(scope, sha256);
  return blob ? read_range(*blob, offset, length) : blob.error();
}

status blob_service::fetch(const model::blob_scope& scope, const std::string& sha256, int fd) {
  constexpr std::int64_t piece_bytes = std::int64_t{4} << 20U;
  const auto blob = TUTTI_TRY(find(scope, sha256));
  content_check check{sha256, blob.checksum};
  for (std::int64_t offset = 0; offset < blob.size; offset += piece_bytes) {
    if (stopping_)
      return error{ec::unavailable, "this node is shutting down"};
    const auto bytes = TUTTI_TRY(read_range(blob, offset, piece_bytes, blob.size));
    // A large blob is checked on another core while it is written.
    const auto policy = blob.size > piece_bytes ? std::launch::async | std::launch::deferred
                                                : std::launch::deferred;
    auto checked = std::async(policy, [&] { check.add(bytes); });
    TUTTI_TRY(write_fully(fd, "a copy of blob " + sha256, bytes));
    checked.get();
  }
  if (!check.matches())
    return count_failure(blob_data_lost(scope, sha256, "its bytes have another digest"));
  return unit{};
}

// -- writing --------------------------------------------------------------------------------------

result<model::blob_ref> blob_service::store_file(const model::blob_scope& scope, int fd) {
  return store_from(scope, fd, false);
}

result<model::blob_ref> blob_service::store_log(const model::blob_scope& scope, int fd) {
  return store_from(scope, fd, true);
}

result<model::blob_ref> blob_service::store_from(const model::blob_scope& scope, int fd,
                                                 bool is_log) {
  struct stat facts {};

  if (::fstat(fd, &facts) != 0 || !S_ISREG(facts.st_mode))
    return bad_request("only a regular file can be stored as a blob");
  const auto source = [fd](std::int64_t offset, std::int64_t length) {
    return read_at(fd, "the file", offset, length);
  };
  return store(scope, facts.st_size, source, is_log);
}

result<model::blob_ref> blob_service::store_bytes(const model::blob_scope& scope,
                                                  std::string_view bytes) {
  return store(scope, std::ssize(bytes), [bytes](std::int64_t offset, std::int64_t length) {
    return std::string{
      bytes.substr(static_cast<std::size_t>(offset), static_cast<std::size_t>(length))};
  });
}

result<model::blob_ref> blob_service::store(const model::blob_scope& scope, std::int64_t size,
                                            const piece_reader& source, bool is_log) {
  auto ok = check_blob_scope(scope);
  if (ok)
    ok = check_capacity(scope, size);
  const auto created = ok ? staging_->create(size) : ok.error();
  if (!created)
    return count_failure(created.error());
  auto& staged = **created;
  // The digest is empty until all bytes have been appended.
  while (staged.sha256().empty()) {
    if (stopping_)
      return error{ec::unavailable, "this node is shutting down"};
    const auto length = std::min(model::blob_piece_max_bytes, size - staged.received());
    const auto bytes = source(staged.received(), length);
    if (bytes && std::ssize(*bytes) != length)
      return bad_request("the file was truncated while it was being stored");
    if (ok = bytes ? staged.append(*bytes) : bytes.error(); !ok)
      return count_failure(ok.error());
  }
  const auto exists = reuse_existing(scope, staged.sha256(), size);
  if (!exists)
    return count_failure(exists.error());
  // The records of a deployment are stored even above the limit, so that a rollback works.
  if (ok = *exists || is_log || scope.holds_bundles() ? unit{} : catalog_.check_quota(scope, size);
      !ok)
    return count_failure(ok.error());
  if (ok = *exists ? unit{} : commit(scope, staged, is_log, true); !ok)
    return count_failure(ok.error());
  return model::blob_ref{scope.workflow_id, scope.instance_id, staged.sha256(), size};
}

result<upload_progress> blob_service::upload(const upload_piece& piece) {
  if (auto ok = check_piece(piece); !ok)
    return count_failure(ok.error());
  const auto has_pieces = std::ssize(piece.bytes) != piece.size;
  const auto key = upload_key(piece);
  auto staged = TUTTI_TRY(has_pieces ? staging_->claim(key) : std::unique_ptr<staged_blob>{});
  auto progress = continue_upload(piece, staged);
  // Resetting `staged` discards the upload. After other errors it is kept, so that the client only
  // has to repeat this piece.
  if (progress ? progress->is_complete
               : progress.error().reason == error_reason::project_storage_full)
    staged.reset();
  // A file that is gone was moved into the store or lost; the client then starts again.
  if (std::error_code ignored;
      !progress && staged
      && (staged->received() == 0 || !std::filesystem::exists(staged->path(), ignored)))
    staged.reset();
  if (has_pieces)
    staging_->release(key, std::move(staged));
  return progress ? progress : count_failure(progress.error());
}

std::int64_t blob_service::received_bytes(const upload_piece& piece) const {
  return check_blob_name(piece.scope, piece.sha256) ? staging_->received_bytes(upload_key(piece))
                                                    : 0;
}

result<upload_progress> blob_service::continue_upload(const upload_piece& piece,
                                                      std::unique_ptr<staged_blob>& staged) {
  const upload_progress complete{true, piece.size};
  if (!staged) {
    const auto exists = TUTTI_TRY(reuse_existing(piece.scope, piece.sha256, piece.size));
    // A later piece of an upload that is not staged here gets `next_offset` 0, which makes the
    // client start again.
    if (exists || piece.offset != 0)
      return exists ? complete : upload_progress{};
    auto ok = check_capacity(piece.scope, piece.size);
    if (ok)
      ok = catalog_.check_scope(piece.scope);
    staged = TUTTI_TRY(ok ? staging_->create(piece.size) : ok.error());
  }
  if (staged->sha256().empty() && piece.offset == staged->received())
    TUTTI_TRY(staged->append(piece.bytes));
  if (staged->sha256().empty())
    return upload_progress{false, staged->received()};
  if (const auto actual = staged->sha256(); actual != piece.sha256) {
    staged.reset();
    return digest_mismatch(piece.sha256, "its bytes have the digest " + actual);
  }
  // The log of a step explains its failure, so it is stored even above the limit.
  TUTTI_TRY(piece.is_log ? unit{} : catalog_.check_quota(piece.scope, piece.size));
  TUTTI_TRY(commit(piece.scope, *staged, piece.is_log, false));
  return complete;
}

status blob_service::check_capacity(const model::blob_scope& scope, std::int64_t size) const {
  const auto limit = scope.holds_bundles() ? model::bundle_max_bytes : model::blob_max_bytes;
  if (size > limit)
    return with_reason({ec::too_large, fmt::format("a {} of {} bytes exceeds the limit of {} MiB",
                                                   scope.holds_bundles() ? "code bundle" : "blob",
                                                   size, limit >> 20U)},
                       error_reason::blob_too_large, {{"size", size}, {"limit", limit}});
  if (!scope.holds_bundles() && !objects_ && size > engine::row_blob_max_bytes)
    return with_reason(
      {ec::too_large, fmt::format("a blob of {} bytes exceeds the limit of {} MiB in a cluster "
                                  "without a blob store; set the option blob-store on all nodes",
                                  size, engine::row_blob_max_bytes >> 20U)},
      error_reason::blob_store_required, {{"size", size}, {"limit", engine::row_blob_max_bytes}});
  return unit{};
}

/// True if the blob is stored. An object that was lost counts as absent, so an upload repairs it.
result<bool> blob_service::reuse_existing(const model::blob_scope& scope, const std::string& sha256,
                                          std::int64_t size) {
  const auto manifest = catalog_.find(scope, sha256);
  if (!manifest || !*manifest)
    return manifest ? result<bool>{false} : manifest.error();
  if ((*manifest)->size != size)
    return digest_mismatch(sha256,
                           fmt::format("it has {} bytes instead of {}", size, (*manifest)->size));
  if (scope.holds_bundles()) {
    // A bundle that no push refers to is kept for one day. Writing an empty piece at its end
    // restarts that day.
    const auto stored = catalog_.put_rows({scope, sha256, size, size});
    return stored ? result<bool>{*stored == size} : stored.error();
  }
  if (!(*manifest)->is_object || !objects_)
    return true;
  const auto found = objects_->size_of(object_key(scope, sha256));
  if (!found && found.error().code != ec::not_found)
    return found.error();
  return found && *found == size;
}

status blob_service::commit(const model::blob_scope& scope, const staged_blob& staged, bool is_log,
                            bool is_local) {
  auto ok = scope.holds_bundles() || !objects_ ? commit_rows(scope, staged, is_log)
                                               : commit_object(scope, staged, is_log && is_local);
  if (ok)
    counters_.written_bytes += staged.size();
  return ok;
}

status blob_service::commit_rows(const model::blob_scope& scope, const staged_blob& staged,
                                 bool is_log) {
  for (std::int64_t offset = 0;;) {
    auto bytes = TUTTI_TRY(
      staged.read(offset, std::min(model::blob_piece_max_bytes, staged.size() - offset)));
    const auto stored = TUTTI_TRY(
      catalog_.put_rows({scope, staged.sha256(), staged.size(), offset, std::move(bytes), is_log}));
    if (stored == staged.size())
      return unit{};
    offset = stored;
  }
}

status blob_service::commit_object(const model::blob_scope& scope, const staged_blob& staged,
                                   bool is_member_log) {
  auto ok = catalog_.prepare_for_objects(scope);
  if (ok)
    ok = objects_->put(object_key(scope, staged.sha256()), staged.path(), staged.size(),
                       staged.sha256());
  TUTTI_TRY(ok);
  ok = catalog_.record_object(scope, staged.sha256(), staged.size(), staged.checksum(),
                              is_member_log);
  // The instance was removed during the upload, so its directory may have been deleted already.
  if (!ok && ok.error().code == ec::not_found)
    TUTTI_TRY(delete_objects(scope));
  return ok;
}

// -- deleting -------------------------------------------------------------------------------------

status blob_service::delete_objects(const model::blob_scope& scope) {
  while (!stopping_) {
    const auto is_empty = TUTTI_TRY(objects_->erase_some(object_directory(scope)));
    if (is_empty)
      return unit{};
  }
  return error{ec::unavailable, "this node is shutting down"};
}

status blob_service::delete_released(engine::shard_no shard,
                                     const engine::blob_objects_deleted& released) {
  if (!objects_)
    return error{ec::unavailable, "this node has no blob store; set the option blob-store"};
  status ok = unit{};
  engine::blob_objects_deleted deleted;
  for (auto scope = released.scopes.begin(); ok && scope != released.scopes.end(); ++scope)
    if (ok = delete_objects(*scope); ok)
      deleted.scopes.push_back(*scope);
  for (auto blob = released.blobs.begin(); ok && blob != released.blobs.end(); ++blob)
    if (ok = objects_->erase(object_key(blob->scope(), blob->sha256)); ok)
      deleted.blobs.push_back(*blob);
  const auto has_progress = !deleted.scopes.empty() || !deleted.blobs.empty();
  auto confirmed = has_progress ? catalog_.confirm_deletion(shard, std::move(deleted)) : unit{};
  return ok ? std::move(confirmed) : count_failure(ok.error());
}

} // namespace tutti::blobs
