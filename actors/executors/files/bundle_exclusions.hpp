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

  /// Whether a file that is packed deserves a warning.
  bool resembles_credentials(const std::filesystem::path& path, bool is_directory) const;

  /// For an entry below a settings directory: whether a tool may keep its login there.
  bool may_be_login(const std::filesystem::path& path, bool is_directory) const;

private:
  ignore_rules logins_;
  ignore_rules generated_;
  ignore_rules credentials_;
  ignore_rules reported_;
  std::vector<std::vector<std::string>> installation_markers_;
};

/// `.config` or `.docker`, unless it is that of a home directory.
bool is_settings_directory(const std::filesystem::path& directory);

} // namespace tutti::files
