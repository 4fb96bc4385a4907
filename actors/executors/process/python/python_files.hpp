#pragma once

#include "runtime/base/embedded_file.hpp"

#include <span>

namespace tutti {

/// The Python package `tutti` (sdk/python/src/tutti), which the build embeds in the server.
std::span<const embedded_file> python_files();

} // namespace tutti
