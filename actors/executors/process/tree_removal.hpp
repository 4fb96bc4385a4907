#pragma once

#include "runtime/base/error.hpp"

#include <string>

namespace tutti::worker {

/// Removes a file or a folder that a job has left, also where the job took away the rights to do
/// so. Follows no links and enters no mounts; a missing path is fine. After an error, all else that
/// could go is gone.
status remove_tree(const std::string& path);

} // namespace tutti::worker
