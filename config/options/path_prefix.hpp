#pragma once

#include "runtime/base/error.hpp"

#include <string>

namespace tutti::config {

/// Checks `http-path-prefix`. A valid one needs no escaping in HTML, a URL or a cookie's name,
/// except for its slashes.
status check_path_prefix(const std::string& prefix);

} // namespace tutti::config
