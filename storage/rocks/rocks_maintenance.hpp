#pragma once

#include "storage/rocks/rocks_db.hpp"

/// See the functions of the same purpose in `node_store`. Any thread.
namespace tutti::storage {

std::vector<std::pair<std::string, std::uint64_t>> read_properties(const rocks_db& at);

status compact_families(const rocks_db& at, std::atomic<bool>* cancelled = nullptr);

status write_checkpoint(const rocks_db& at, const std::string& folder);

} // namespace tutti::storage
