#include "runtime/engine/machine/processor.hpp"

#include "runtime/base/reason.hpp"
#include "runtime/engine/entities/blob/chunks.hpp"
#include "runtime/engine/entities/blob/entity.hpp"
#include "runtime/engine/entities/blob/project_bytes.hpp"
#include "runtime/engine/messages/blob_reasons.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/model/environments/names.hpp"

#include <set>

// The blob ledger: one entity per shard that records the files, logs and large values of the
// shard's instances. A blob has a manifest row, and its bytes are either chunks in rows or an
// object in the blob store. Each change also updates the usage of the instance, its project and the
// shard, which the quotas read.
//
// An entity cannot call the blob store. Releasing a blob or an instance therefore writes a row for
// the pending deletion, which stays until the node's collector confirms it, so a crash leaks no
// object. A blob is accepted only while its instance exists, so a late upload cannot outlive the
// purge.
//
// A *scope* is the instance that owns a blob. A *member log* is the log of a job that a member of
// the cluster has stored; it counts for the shard, but not for a project's quota.
namespace tutti::engine {

namespace {

class blob_ledger_processor : public processor {
public:
  using inbox = blob_ledger_inbox;

  blob_ledger_processor(blob_ledger_memory& memory, const surroundings& ctx)
    : processor(ctx),
      totals_(memory.totals),
      totals_before_(memory.totals) {}

  status on(const put_blob_rows& part) {
    auto usage = TUTTI_TRY(usage_of(part.scope));
    if (!usage)
      return refuse(no_instance(part.scope));
    const auto manifest
      = TUTTI_TRY(read_row<blob_manifest>(blob_manifest_key(part.scope, part.sha256)));
    if (auto violation = blob_part_violation(part, manifest))
      return refuse(std::move(*violation));
    if (!manifest) {
      if (part.size > row_blob_max_bytes || totals_.row_bytes + part.size > shard_limit_for(part))
        return refuse(no_capacity(part));
      TUTTI_TRY(add(std::move(*usage), part.size, 0));
    }
    write_blob_part(part, manifest.value_or(blob_manifest{.size = part.size}), out_);
    return unit{};
  }

  status on(const record_blob_object& object) {
    auto usage = TUTTI_TRY(usage_of(object.scope));
    if (!usage)
      return refuse(no_instance(object.scope));
    usage->may_have_objects = true;
    out_.answer = workflow_acted{object.scope.workflow_id, object.size, {}};
    // Without a digest, the message only notes that the instance may have objects, so that its
    // purge deletes them.
    if (object.sha256.empty()) {
      write_row(blob_summary_key(object.scope), *usage);
      return unit{};
    }
    const auto key = blob_manifest_key(object.scope, object.sha256);
    const auto manifest = TUTTI_TRY(read_row<blob_manifest>(key));
    if (manifest && manifest->is_complete())
      return unit{};
    // An unfinished upload of rows stays counted, because its chunks stay until the purge.
    TUTTI_TRY(add(std::move(*usage), 0, object.size, object.is_member_log));
    if (object.is_member_log) {
      const release_blob release{.blob = {object.scope.workflow_id, object.scope.instance_id,
                                          object.sha256, object.size},
                                 .log_time = ctx_.now};
      write_row(member_log_key(release), release);
    }
    write_row(key, blob_manifest{.size = object.size,
                                 .stored_bytes = object.size,
                                 .is_object = true,
                                 .checksum = object.checksum});
    return unit{};
  }

  // Releases all blobs of an instance that is being purged.
  status on(const release_blobs& release) {
    const auto& usage = release.usage;
    TUTTI_TRY(charge(usage, usage.member_log_bytes - usage.row_bytes - usage.object_bytes));
    // A purge may erase a row twice, before and after its last change.
    totals_.count = std::max<std::int64_t>(0, totals_.count - usage.count);
    totals_.row_bytes = std::max<std::int64_t>(0, totals_.row_bytes - usage.row_bytes);
    totals_.object_bytes = std::max<std::int64_t>(0, totals_.object_bytes - usage.object_bytes);
    if (!usage.may_have_objects)
      return unit{};
    return request_deletion(blob_deletion_key(usage.scope), model::encode(usage.scope));
  }

  // Releases one blob of an instance that stays, such as a replaced checkpoint or an expired log.
  status on(const release_blob& release) {
    const auto is_member_log = release.log_time != 0;
    if (is_member_log) {
      erase_row(member_log_key(release));
      out_.answer = workflow_acted{};
    }
    const auto scope = release.blob.scope();
    auto usage = usage_of(scope);
    const auto manifest = read_row<blob_manifest>(blob_manifest_key(scope, release.blob.sha256));
    if (!usage || !manifest)
      return usage ? manifest.error() : usage.error();
    if (!*usage || !*manifest)
      return unit{};
    const auto& stored = **manifest;
    if (!stored.is_object) {
      erase_blob_rows(scope, release.blob.sha256, stored, out_);
      return change_usage(std::move(**usage), -1, -stored.size, 0);
    }
    erase_row(blob_manifest_key(scope, release.blob.sha256));
    TUTTI_TRY(change_usage(std::move(**usage), -1, 0, -stored.size, is_member_log));
    return request_deletion(released_object_key(release.blob), model::encode(release.blob));
  }

  status on(const blob_objects_deleted& deleted) {
    std::set<std::string> keys;
    for (const auto& scope : deleted.scopes)
      keys.insert(blob_deletion_key(scope));
    for (const auto& blob : deleted.blobs)
      keys.insert(released_object_key(blob));
    for (const auto& key : keys) {
      const auto pending = TUTTI_TRY(ctx_.rows->get(key));
      if (pending) {
        erase_row(key);
        --totals_.pending_deletions;
      }
    }
    out_.answer = workflow_acted{};
    return unit{};
  }

  status finish() {
    invariant(totals_.pending_deletions >= 0, "a deletion is confirmed once");
    if (totals_ != totals_before_)
      write_row(blob_totals_key(), totals_);
    return unit{};
  }

private:
  // The usage of an instance; nothing if the instance has no rows in this shard. A purge erases
  // those rows before the blobs, so no blob can be added after it.
  result<std::optional<blob_usage>> usage_of(const model::blob_scope& scope) const {
    const auto run
      = TUTTI_TRY(ctx_.rows->get(rows::run_spec(scope.workflow_id, scope.instance_id, 1)));
    if (!run)
      return std::optional<blob_usage>{};
    const auto usage = TUTTI_TRY(read_row<blob_usage>(blob_summary_key(scope)));
    return std::optional{usage.value_or(blob_usage{.scope = scope})};
  }

  status request_deletion(std::string key, std::string value) {
    const auto pending = TUTTI_TRY(ctx_.rows->get(key));
    if (!pending) {
      write_bytes(std::move(key), std::move(value));
      ++totals_.pending_deletions;
    }
    return unit{};
  }

  // Adds bytes, which may be negative, to the quotas of the instance's environment and project.
  status charge(const blob_usage& usage, std::int64_t bytes) {
    TUTTI_TRY(charge(usage.environment, bytes));
    return charge(usage.project, bytes);
  }

  status charge(const std::string& project, std::int64_t bytes) {
    if (project.empty())
      return unit{};
    auto key = project_bytes_key(project);
    const auto row = TUTTI_TRY(read_row<project_bytes>(key));
    if (const auto sum = row.value_or(project_bytes{}).bytes + bytes; sum > 0)
      write_row(std::move(key), project_bytes{sum});
    else
      erase_row(std::move(key));
    return unit{};
  }

  status add(blob_usage usage, std::int64_t row_bytes, std::int64_t object_bytes,
             bool is_member_log = false) {
    if (usage.count == 0) {
      usage.project = TUTTI_TRY(project_of_blobs(usage.scope, *ctx_.rows));
      usage.environment = model::environment_of(usage.scope.workflow_id);
    }
    return change_usage(std::move(usage), 1, row_bytes, object_bytes, is_member_log);
  }

  status change_usage(blob_usage usage, std::int64_t count, std::int64_t row_bytes,
                      std::int64_t object_bytes, bool is_member_log = false) {
    if (is_member_log)
      usage.member_log_bytes += object_bytes;
    else
      TUTTI_TRY(charge(usage, row_bytes + object_bytes));
    usage.count += count;
    usage.row_bytes += row_bytes;
    usage.object_bytes += object_bytes;
    write_row(blob_summary_key(usage.scope), usage);
    totals_.count += count;
    totals_.row_bytes += row_bytes;
    totals_.object_bytes += object_bytes;
    return unit{};
  }

  static error no_instance(const model::blob_scope& scope) {
    return {ec::not_found, model::to_string(scope) + " does not exist"};
  }

  static std::int64_t shard_limit_for(const put_blob_rows& part) {
    return part.is_log ? shard_row_logs_max_bytes : shard_row_blobs_max_bytes;
  }

  error no_capacity(const put_blob_rows& part) const {
    return with_reason(
      {ec::too_large,
       "cannot store a blob of " + std::to_string(part.size) + " bytes for "
         + model::to_string(part.scope) + ": a cluster without a blob store keeps at most "
         + std::to_string(shard_limit_for(part) >> 20U) + " MiB of blobs in a shard, and "
         + std::to_string(totals_.row_bytes) + " bytes are in use; set the option blob-store"},
      error_reason::blob_store_required, {{"size", part.size}, {"limit", shard_limit_for(part)}});
  }

  blob_totals& totals_;
  blob_totals totals_before_;
};

} // namespace

result<outcome> decide(blob_ledger_memory& memory, const message& what, const surroundings& ctx) {
  return process(blob_ledger_processor{memory, ctx}, what);
}

} // namespace tutti::engine
