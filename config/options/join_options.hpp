#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace tutti::config {

struct node_options;

/// What a new member needs to behave like an existing one. It contains no secret.
struct join_options {
  std::vector<std::string> arguments{}; ///< of `tuttid`, not quoted
  std::vector<std::string> notes{};     ///< what the operator has to do first
};

/// All options that differ from their defaults, except those that describe one machine.
/// @param directory the member's working directory, for relative paths
join_options join_options_of(const node_options& member, const std::filesystem::path& directory);

} // namespace tutti::config
