#pragma once

#include "config/settings/state.hpp"
#include "storage/journal/node_store.hpp"

#include <filesystem>

namespace tutti::backup {

struct restored_settings {
  config::option_values kept{};    ///< without the defaults
  config::option_values omitted{}; ///< they connect the original to other systems
  std::vector<std::string> secret_key_ids{};
};

/// Turns the settings in a new data directory into those of an independent node.
result<restored_settings> detach_settings(storage::node_store& store,
                                          const std::filesystem::path& data);

} // namespace tutti::backup
