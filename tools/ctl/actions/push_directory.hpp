#pragma once

#include "tools/ctl/invocation.hpp"

#include <string>

namespace tutti::ctl {

/// Pushes the definitions in a directory and below it that have changed. Pushes nothing if one of
/// them is invalid, or if two have the same workflow id.
exit_code push_directory(const invocation& call, const std::string& directory);

} // namespace tutti::ctl
