#pragma once

#include "actors/admin/backup/format.hpp"
#include "storage/journal/node_store.hpp"

/// Reads backups. Every file is checked against its digest before its content is used.
namespace tutti::backup {

struct backup_contents {
  backup_name name{};
  manifest content{};
  std::int64_t blob_count = 0;
  /// Blobs that could not be copied when the backup was taken.
  std::int64_t missing_blob_count = 0;
  /// Those of them that had not expired, and the `blob_name` of the first.
  std::int64_t lost_blob_count = 0;
  std::string first_lost_blob{};
};

/// Fills an empty store with the paused shards of a single node, and copies the blobs to
/// `blob_store` under the keys of an object store. It skips those that are there with their size.
result<backup_contents> restore_backup(archive& source, const backup_name& name,
                                       storage::node_store& store, archive& blob_store);

/// Reads everything that a restore would read.
result<backup_contents> verify_backup(archive& source, const backup_name& name);

/// Checks the files of all backups at a location, each once. Returns the number of backups.
result<std::int64_t> verify_all_files(archive& source);

} // namespace tutti::backup
