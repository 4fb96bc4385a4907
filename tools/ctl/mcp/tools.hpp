#pragma once

#include "tools/ctl/arguments.hpp"
#include "tools/ctl/invocation.hpp"

#include <span>
#include <string_view>
#include <vector>

/// What a coding agent can do through the Model Context Protocol.
namespace tutti::ctl::mcp {

/// A longer result is shortened.
inline constexpr std::size_t result_bytes_max = 40'000;

struct session {
  const invocation& call;
  server_link link;
};

struct tool_argument {
  std::string_view name;
  std::string_view type; ///< as JSON Schema names it; an array has objects
  std::string_view description;
  bool required = false;
};

struct tool {
  std::string_view name;
  std::string_view description;
  std::vector<tool_argument> arguments{};
  /// Gets arguments that match the declaration.
  result<json_value> (*call)(const session& agent, const json_value& arguments) = nullptr;
  /// The option of `tutti mcp` that enables the tool. Empty for a tool that only reads.
  std::string_view flag{};
};

std::span<const tool> all_tools();

/// The argument `params` as `--param` options.
ctl::arguments param_options(const json_value& arguments);

} // namespace tutti::ctl::mcp
