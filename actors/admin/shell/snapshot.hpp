#pragma once

#include "storage/journal/node_store.hpp"

#include <filesystem>

namespace tutti::shell {

/// Where the snapshot of that name would be. Fails if the name is taken or is no plain name.
result<std::filesystem::path> snapshot_folder(const std::filesystem::path& data,
                                              const std::string& name);

/// Makes `to` a data folder with the state of this moment. It appears whole or not at all. One call
/// at a time.
status write_snapshot(const storage::node_store& store, const std::filesystem::path& data,
                      const std::filesystem::path& to);

} // namespace tutti::shell
