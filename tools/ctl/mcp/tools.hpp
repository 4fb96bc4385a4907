#pragma once

#include "tools/ctl/api/server_link.hpp"

#include <span>
#include <string_view>
#include <vector>

/// What a coding agent can do through the Model Context Protocol.
namespace tutti::ctl::mcp {

struct tool_argument {
  std::string_view name;
  std::string_view type; ///< as JSON Schema names it
  std::string_view description;
  bool required = false;
};

struct tool {
  std::string_view name;
  std::string_view description;
  std::vector<tool_argument> arguments{};
  /// Gets arguments that match the declaration.
  result<json_value> (*call)(const server_link& link, const json_value& arguments) = nullptr;
  bool writes = false;
};

std::span<const tool> all_tools();

} // namespace tutti::ctl::mcp
