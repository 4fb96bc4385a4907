#pragma once

#include "runtime/base/error.hpp"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <set>
#include <string>
#include <vector>

namespace tutti::files {

struct packed_bundle {
  std::string bytes{};
  std::string sha256{};
  std::size_t file_count = 0;
  /// Possible credentials and installations that no ignore file names.
  std::vector<std::string> left_out{};
  /// The files that are left out only because they are neither tracked nor named.
  std::vector<std::string> untracked{};
  /// The files that are packed although they are not named, because Git tracks nothing in the
  /// directory. They must not reach a shared server.
  std::vector<std::string> undecided{};
};

/// The server that a bundle is for.
enum class bundle_target : std::uint8_t {
  any_server,
  /// One that `tutti` has started for the directory. It also gets untracked files.
  local_server,
  /// A local server that runs steps in the directory. It gets only the Python files, the
  /// directory's path, and a digest of the sizes and times of the other files.
  in_place
};

/// Packs a project directory as a zip archive that depends only on the names, contents and
/// executable bits of its files. Honors `.gitignore` and `.tuttiignore`. Fails with not_found if
/// there is no such directory.
/// @param named the files that need not be tracked, relative to the directory
result<packed_bundle> pack_bundle(const std::filesystem::path& directory, bundle_target target,
                                  const std::set<std::string>& named = {});

} // namespace tutti::files
