#pragma once

#include "runtime/base/error.hpp"

#include <cstddef>
#include <filesystem>
#include <string>
#include <vector>

namespace tutti::files {

struct packed_bundle {
  std::string bytes{};
  std::string sha256{};
  std::size_t file_count = 0;
  /// Possible credentials and installations that no ignore file names.
  std::vector<std::string> left_out{};
  /// Possible credentials that are packed, and that `.tuttiignore` does not name.
  std::vector<std::string> reported{};
};

/// Packs a project directory as a zip archive that depends only on the names, contents and
/// executable bits of its files. Honors `.gitignore` and `.tuttiignore`. Fails with not_found if
/// there is no such directory.
result<packed_bundle> pack_bundle(const std::filesystem::path& directory);

} // namespace tutti::files
