#pragma once

#include "config/settings/rules.hpp"

/// The file `settings` of a data directory: what the node has last read from shard 0, so that it
/// can start with these values before it reaches that shard.
namespace tutti::actors {

/// None if the file is missing or damaged. Shard 0 then supplies the values.
std::optional<config::settings_state> read_settings_file(const std::filesystem::path& data);

status write_settings_file(const std::filesystem::path& data, const config::settings_state& state);

/// The first start of a new node or cluster stores these values as if `author` had set them. Leaves
/// out those that the options have. No effect on a directory that has settings.
status save_initial_settings(const config::node_options& options,
                             const std::map<std::string, std::string>& values,
                             const std::string& author);

} // namespace tutti::actors
