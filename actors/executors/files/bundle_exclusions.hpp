#pragma once

#include "actors/executors/files/ignore_rules.hpp"

#include <filesystem>
#include <string>
#include <vector>

namespace tutti::files {

/// What all packers leave out of a bundle: the lists of `config/bundle_exclusions.json`.
class bundle_exclusions {
public:
  bundle_exclusions();

  /// Version control data or a cache. Paths are absolute.
  bool is_generated(const std::filesystem::path& path, bool is_directory) const;

  /// A Python environment or the data directory of a node.
  bool is_installation(const std::filesystem::path& directory) const;

  bool may_hold_credentials(const std::filesystem::path& path, bool is_directory) const;

  /// Whether the content of a packed file should not be displayed.
  bool resembles_credentials(const std::filesystem::path& path, bool is_directory) const;

  /// A file that Tutti reads, such as `pyproject.toml`, and that need not be tracked.
  bool is_setting(const std::filesystem::path& file) const;

private:
  ignore_rules generated_;
  ignore_rules credentials_;
  ignore_rules sensitive_;
  std::vector<std::string> settings_;
  std::vector<std::vector<std::string>> installation_markers_;
};

} // namespace tutti::files
