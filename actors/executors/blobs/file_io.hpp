#pragma once

#include "runtime/base/error.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace tutti::blobs {

/// `ec::disk_full` or `ec::unavailable` for an `errno`. `action` follows "cannot".
error file_error(std::string_view action, std::string_view path, int code);

/// Returns fewer than `length` bytes only at the end of the file. `path` is for messages.
result<std::string> read_at(int fd, std::string_view path, std::int64_t offset,
                            std::int64_t length);

/// Writes at the current position of the descriptor.
status write_fully(int fd, std::string_view path, std::string_view bytes);

} // namespace tutti::blobs
