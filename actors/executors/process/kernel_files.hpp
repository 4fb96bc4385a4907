#pragma once

#include "actors/executors/process/unique_fd.hpp"
#include "runtime/base/error.hpp"

#include <string>
#include <string_view>

/// Files that are on no disk: those of /proc and /sys, and those without a name.
namespace tutti::worker {

/// Empty if it cannot be read.
std::string read_kernel_file(const std::string& path);

status write_kernel_file(const std::string& path, std::string_view text);

/// A file in memory, to be handed to another process.
result<unique_fd> make_memory_file(std::string_view bytes);

/// From the start of an open file to its end, or to the first error; at most 64 MiB.
std::string read_open_file(int fd);

} // namespace tutti::worker
