#pragma once

#include "tools/ctl/invocation.hpp"

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

namespace tutti::ctl {

/// Lists the files below `directory` that have changed since `since_ms`. The server does not know
/// the files of a run in place, so this looks at the directory.
void print_changed_files(const invocation& call, const std::filesystem::path& directory,
                         std::int64_t since_ms);

/// The files below `directory` that have changed since `since_ms`, except those that define
/// workflows, whose changes the server knows from their push. Relative paths, in order.
std::vector<std::string> changed_input_files(const std::filesystem::path& directory,
                                             std::int64_t since_ms);

} // namespace tutti::ctl
