#pragma once

#include "tools/ctl/mcp/tools.hpp"

/// The tools that take a definition which is not pushed yet.
namespace tutti::ctl::mcp {

result<json_value> validate_definition(const session& agent, const json_value& arguments);

result<json_value> start_trial(const session& agent, const json_value& arguments);

} // namespace tutti::ctl::mcp
