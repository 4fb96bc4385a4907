#pragma once

#include "runtime/base/error.hpp"

#include <string>

namespace tutti::actors {

/// The content of a file with keys or certificates. Fails for one of more than 64 KiB.
result<std::string> read_key_material(const std::string& file);

} // namespace tutti::actors
