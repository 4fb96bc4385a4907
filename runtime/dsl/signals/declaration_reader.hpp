#pragma once

#include "runtime/base/error.hpp"
#include "runtime/model/signals/declaration.hpp"

#include <string_view>

namespace tutti::dsl {

/// Reads a YAML or JSON document with the root key `signal`. Fails like `read_workflow`, with all
/// mistakes and their positions.
result<model::signal_declaration> read_signal_declaration(std::string_view text);

} // namespace tutti::dsl
