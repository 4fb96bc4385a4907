#pragma once

#include <rocksdb/memtablerep.h>

#include <memory>

namespace tutti::storage {

/// Memtables with one skip list for each table of each shard, so that a search compares few keys.
/// They hold any keys, in the same order as RocksDB's own memtable.
///
/// @pre The column family has the bytewise comparator, no prefix extractor and no merge operator.
std::shared_ptr<rocksdb::MemTableRepFactory> make_partitioned_memtable_factory();

} // namespace tutti::storage
