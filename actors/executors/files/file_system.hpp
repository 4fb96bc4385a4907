#pragma once

#include "actors/executors/process/unique_fd.hpp"
#include "runtime/base/error.hpp"

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <string_view>

/// File operations for trees whose names and links come from users.
namespace tutti::files {

/// Does not follow a link in the last component.
result<worker::unique_fd> open_directory(const std::string& path);

/// Follows only links that stay below `root`. After a failure, `errno` is EXDEV for one that does
/// not.
worker::unique_fd open_beneath(int root, const std::string& path, int flags);

/// Creates the directory and its parents with mode 0755. @pre the tree has no links
status make_directories(int root, const std::string& path);

/// Creates a new file and its parents. @pre the tree has no links
result<worker::unique_fd> create_file(int root, const std::string& path, mode_t mode);

/// bad_request if the name is the cause, and otherwise an error of the disk.
error creation_error(const std::string& path, int number);

/// Fails with not_found, or with too_large.
result<std::string> read_small_file(const std::string& path, std::size_t max_bytes);

/// The disk space of a tree. Follows no links.
std::int64_t tree_bytes(const std::string& directory);

} // namespace tutti::files
