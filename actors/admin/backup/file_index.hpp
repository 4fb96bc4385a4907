#pragma once

#include "actors/admin/backup/archive.hpp"

#include <array>

namespace tutti::backup {

/// 128 bits of the digest of a file's name and size.
using file_fingerprint = std::array<std::uint64_t, 2>;

file_fingerprint fingerprint_of_file(std::string_view name, std::int64_t size);

/// The files that a directory had when it was listed. It replaces a request for each file with one
/// for each thousand. It takes at most 64 MiB, and is incomplete for a larger directory.
class file_index {
public:
  enum class naming : std::uint8_t {
    any,
    digests ///< they can be listed in parallel
  };

  static result<file_index> load(archive& source, const std::string& directory, naming names,
                                 std::function<status()> on_progress = {});

  bool contains(std::string_view name, std::int64_t size) const;

  /// If not, the directory may have files that `contains` does not know.
  bool is_complete() const { return is_complete_; }

private:
  std::vector<file_fingerprint> files_; ///< sorted
  bool is_complete_ = true;
};

} // namespace tutti::backup
