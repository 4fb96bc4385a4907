#pragma once

#include <rocksdb/file_system.h>

#include <memory>

namespace tutti::storage {

/// Whether a file could not be opened because the process or the system has too many open.
bool is_descriptor_shortage(const rocksdb::Status& what);

/// Whether enough files can be opened now for a new log file and a flush.
bool has_spare_descriptors();

/// `base`, with a shortage of descriptors marked as retryable. RocksDB takes unmarked failures for
/// fatal and cannot resume after them.
std::shared_ptr<rocksdb::FileSystem>
with_retryable_opens(const std::shared_ptr<rocksdb::FileSystem>& base);

} // namespace tutti::storage
