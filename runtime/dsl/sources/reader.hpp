#pragma once

#include "runtime/base/error.hpp"
#include "runtime/model/sources/source.hpp"

#include <string_view>

namespace tutti::dsl {

/// Reads a document with the root key `source`. The owner may be empty. Durations among the
/// settings of built-in types become milliseconds, under names that end in `_ms`.
result<model::source> read_source(std::string_view text);

} // namespace tutti::dsl
