#pragma once

#include "actors/executors/process/run_folder.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace tutti::worker {

/// Reads the files of an attempt from its run folder, or from the pack that replaces the folder.
///
/// A pack is one file. On disk: for each member a line `NAME SIZE`, then its bytes and a line
/// break.
class attempt_files {
public:
  /// Opens a folder or a pack. Fails with not_found. A pack that was cut off has what is left.
  static result<attempt_files> open(const std::string& path);

  const std::vector<std::string>& names() const { return names_; }

  /// Zero if there is no such file.
  std::int64_t size(const std::string& name) const;

  /// Up to `limit` bytes. A file that does not exist is empty.
  result<std::string> read(const std::string& name, std::int64_t from, std::int64_t limit) const;

  /// Writes a pack of `report` and the logs. Leaves no file if it fails.
  status pack(const std::string& path, std::string_view report, run_folder::durable how) const;

private:
  struct extent {
    std::int64_t offset = 0;
    std::int64_t size = 0;
  };

  status read_members(std::int64_t pack_bytes);
  status write_members(int pack, std::string_view report, run_folder::durable how) const;

  unique_fd fd_;
  bool packed_ = false;
  std::vector<std::string> names_;
  std::map<std::string, extent> members_;
};

} // namespace tutti::worker
