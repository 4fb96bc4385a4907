#include "tools/ctl/mcp/server.hpp"

#include "actors/api/version.hpp"
#include "tools/ctl/mcp/tools.hpp"

#include <algorithm>
#include <array>
#include <istream>
#include <ostream>

// This directory implements `tutti mcp`, which lets a coding agent use Tutti through the Model
// Context Protocol. This file is the protocol: it reads JSON-RPC requests from standard input one
// at a time, checks the arguments against the declarations in tools.cpp, and calls the tool. A tool
// that changes anything is offered and accepted only if the user has started the server with its
// option. Results are shortened to a fixed size, and say so, so that they cannot flood the agent's
// context.
namespace tutti::ctl::mcp {

namespace {

namespace json = boost::json;

constexpr std::size_t request_bytes_max = std::size_t{4} << 20;
constexpr std::size_t string_bytes_max = 4000;
/// Newest first.
constexpr std::array<std::string_view, 4> protocol_versions{"2025-11-25", "2025-06-18",
                                                            "2025-03-26", "2024-11-05"};

enum class rpc_error : std::int16_t {
  parse = -32700,
  invalid_request = -32600,
  unknown_method = -32601,
  invalid_params = -32602,
};

json::object error_body(rpc_error code, const std::string& message) {
  return {{"error", {{"code", static_cast<int>(code)}, {"message", message}}}};
}

json::object result_body(json::object result) {
  return {{"result", std::move(result)}};
}

/// Keeps the first items of each list and the start of each string.
void shorten(json_value& value, std::size_t items_max) {
  if (auto* text = value.if_string(); text != nullptr && text->size() > string_bytes_max) {
    auto size = string_bytes_max;
    while (size > 0 && (static_cast<unsigned char>((*text)[size]) & 0xC0) == 0x80)
      --size;
    text->resize(size);
  } else if (auto* items = value.if_array()) {
    items->resize(std::min(items->size(), items_max));
    for (auto& item : *items)
      shorten(item, items_max);
  } else if (auto* fields = value.if_object()) {
    for (auto& field : *fields)
      shorten(field.value(), items_max);
  }
}

std::string bounded_text(json_value value) {
  auto text = compact(value);
  if (text.size() <= result_bytes_max)
    return text;
  // The cursor of a shortened page would skip the items that were left out.
  if (auto* fields = value.if_object())
    fields->erase("page_info");
  for (std::size_t items = 256; text.size() > result_bytes_max && items > 0; items /= 2) {
    shorten(value, items);
    text = compact(json::object{
      {"truncated", "Lists and strings are shortened. Narrow the request"}, {"result", value}});
  }
  return text.size() <= result_bytes_max ? text : R"({"truncated":"The result is too large"})";
}

bool has_type(const json_value& value, std::string_view type) {
  return type == "string"    ? value.is_string()
         : type == "integer" ? value.is_int64()
         : type == "boolean" ? value.is_bool()
         : type == "array"   ? value.is_array()
                             : value.is_object();
}

status check_tool_arguments(const tool& called, const json::object& arguments) {
  for (const auto& entry : arguments)
    if (std::none_of(called.arguments.begin(), called.arguments.end(), [&](const auto& known) {
          return known.name == std::string_view{entry.key()};
        }))
      return error{ec::bad_request, "unknown argument " + std::string{entry.key()}};
  for (const auto& argument : called.arguments) {
    const auto* value = arguments.if_contains(argument.name);
    // A version is a number or a word.
    if (value != nullptr && argument.name == "version" && value->is_int64())
      continue;
    if (value == nullptr || value->is_null() ? argument.required : !has_type(*value, argument.type))
      return error{ec::bad_request, "the argument " + std::string{argument.name}
                                      + " must be of type " + std::string{argument.type}};
  }
  return unit{};
}

bool is_enabled(const session& agent, const tool& each) {
  return each.flag.empty() || agent.call.given.has(each.flag);
}

json::object describe_tool(const session& agent, const tool& described) {
  const auto runs_python = agent.call.given.has("allow-python")
                           && std::ranges::count(described.arguments, "path", &tool_argument::name)
                                > 0;
  json::object properties;
  json::array required;
  for (const auto& argument : described.arguments) {
    json::object property{{"type", argument.type}, {"description", argument.description}};
    if (argument.type == "array")
      property["items"] = json::object{{"type", "object"}};
    properties[argument.name] = std::move(property);
    if (argument.required)
      required.emplace_back(argument.name);
  }
  const json::object schema{{"type", "object"},
                            {"properties", properties},
                            {"required", required},
                            {"additionalProperties", false}};
  return {{"name", described.name},
          {"description", described.description},
          {"inputSchema", schema},
          {"annotations", json::object{{"readOnlyHint", described.flag.empty() && !runs_python}}}};
}

json::object initialize(const json_value& params) {
  const auto* const known = std::find(protocol_versions.begin(), protocol_versions.end(),
                                      text_of(params, "protocolVersion"));
  return {{"protocolVersion", known == protocol_versions.end() ? protocol_versions[0] : *known},
          {"capabilities", json::object{{"tools", json::object{}}}},
          {"serverInfo", json::object{{"name", "tutti"}, {"version", actors::program_version}}}};
}

json::object call_tool(const session& agent, const json_value& params) {
  const auto name = text_of(params, "name");
  const auto tools = all_tools();
  const auto called = std::find_if(tools.begin(), tools.end(),
                                   [&](const tool& each) { return each.name == name; });
  if (called == tools.end())
    return error_body(rpc_error::invalid_params, "unknown tool " + name);
  const auto& arguments = object_of(params, "arguments");
  auto checked = check_tool_arguments(*called, arguments);
  if (!is_enabled(agent, *called))
    checked = error{ec::bad_request,
                    name + " requires 'tutti mcp --" + std::string{called->flag} + "'"};
  const auto response = checked ? called->call(agent, arguments)
                                : result<json_value>{checked.error()};
  const auto text
    = response
        ? bounded_text(*response)
        : bounded_text(json::object{{"error", response.error().message},
                                    {"reason", response.error().reason},
                                    {"details", json::value_from(response.error().details)}});
  json::array content;
  content.emplace_back(json::object{{"type", "text"}, {"text", text}});
  return result_body({{"content", content}, {"isError", !response}});
}

json::object respond(const session& agent, const json_value& request) {
  const auto method = text_of(request, "method");
  if (method == "initialize")
    return result_body(initialize(member(request, "params")));
  if (method == "ping")
    return result_body({});
  if (method == "tools/call")
    return call_tool(agent, member(request, "params"));
  if (method != "tools/list")
    return error_body(rpc_error::unknown_method, "unknown method " + method);
  json::array tools;
  for (const auto& each : all_tools())
    if (is_enabled(agent, each))
      tools.emplace_back(describe_tool(agent, each));
  json::object list;
  list["tools"] = std::move(tools);
  return result_body(std::move(list));
}

/// Drops what exceeds the limit, so that an overlong message is rejected as invalid JSON.
bool read_message(std::istream& in, std::string& line) {
  line.clear();
  for (char next = 0; in.get(next) && next != '\n';)
    if (line.size() < request_bytes_max)
      line += next;
  return in.good() || !line.empty();
}

} // namespace

void serve(const invocation& call, std::istream& in, std::ostream& out) {
  const session agent{call, call.link()};
  for (std::string line; read_message(in, line);) {
    if (line.find_first_not_of(" \t\r") == std::string::npos)
      continue;
    const auto request = read_json(line);
    const auto is_object = request && request->is_object();
    if (is_object && member(*request, "id").is_null())
      continue; // A notification gets no response.
    auto response = is_object ? respond(agent, *request)
                              : error_body(request ? rpc_error::invalid_request : rpc_error::parse,
                                           "expected a JSON object of at most 4 MiB on each line");
    response["jsonrpc"] = "2.0";
    response["id"] = is_object ? member(*request, "id") : json_value{};
    out << compact(response) << '\n' << std::flush;
  }
}

} // namespace tutti::ctl::mcp
