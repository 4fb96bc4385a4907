#pragma once

#include "tools/ctl/invocation.hpp"

#include <iosfwd>

namespace tutti::ctl::mcp {

/// Serves JSON-RPC messages, one on each line, until `in` ends.
void serve(const invocation& call, std::istream& in, std::ostream& out);

} // namespace tutti::ctl::mcp
