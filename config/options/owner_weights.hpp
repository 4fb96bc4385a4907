#pragma once

#include "runtime/base/error.hpp"
#include "runtime/base/ordered_map.hpp"

#include <cstdint>
#include <string_view>

namespace tutti::config {

/// Reads the option `owner-weights`, such as `ana=3,bo=2`.
result<ordered_map<std::int64_t>> parse_owner_weights(std::string_view text);

} // namespace tutti::config
