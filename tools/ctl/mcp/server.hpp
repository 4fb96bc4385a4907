#pragma once

#include "tools/ctl/api/server_link.hpp"

#include <iosfwd>

namespace tutti::ctl::mcp {

/// Serves JSON-RPC messages, one on each line, until `in` ends.
void serve(const server_link& link, bool allows_writes, std::istream& in, std::ostream& out);

} // namespace tutti::ctl::mcp
