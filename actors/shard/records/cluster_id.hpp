#pragma once

#include "actors/shard/records/record_store.hpp"

namespace tutti::actors {

/// The ID with which a node or cluster marks its backups and its blob store. The first call stores
/// `new_id`. A restored cluster keeps the ID. It may block; `ec::unavailable` means try again.
result<std::string> cluster_id(record_store& records, const std::string& new_id);

} // namespace tutti::actors
