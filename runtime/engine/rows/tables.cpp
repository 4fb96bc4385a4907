#include "runtime/engine/rows/tables.hpp"

#include <algorithm>

namespace tutti::engine::rows {

namespace {

constexpr bool is_table_character(char c) {
  return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z');
}

constexpr bool has_valid_id(const table_info& info) {
  const auto bytes = info.id.bytes();
  return std::all_of(bytes.begin() + (bytes.size() > 1 ? 1 : 0), bytes.end(), is_table_character);
}

constexpr bool is_declared_once(const table_info& info) {
  const auto clashes = [&](const table_info& other) {
    return other.id == info.id || other.name == info.name;
  };
  return std::count_if(all_tables.begin(), all_tables.end(), clashes) == 1;
}

constexpr bool key_matches_scope(const table_info& info) {
  switch (info.purge) {
    case purge_scope::none:
      return !info.history;
    case purge_scope::workflow:
      return info.key.starts_with("workflow");
    case purge_scope::run:
      return info.key.starts_with("workflow, instance")
             || info.key.starts_with("workflow or inline ID, instance");
    case purge_scope::loop:
      return info.key.starts_with("inline ID");
  }
  return false;
}

static_assert(std::all_of(all_tables.begin(), all_tables.end(), has_valid_id),
              "a table ID is one letter or digit, or # and two of them");
static_assert(std::all_of(all_tables.begin(), all_tables.end(), is_declared_once),
              "two tables have the same ID or name");
static_assert(std::all_of(all_tables.begin(), all_tables.end(), key_matches_scope),
              "a key does not start as its purge scope requires, or history is never purged");

} // namespace

std::string_view to_string(purge_scope scope) {
  switch (scope) {
    case purge_scope::none:
      break;
    case purge_scope::workflow:
      return "workflow";
    case purge_scope::run:
      return "run";
    case purge_scope::loop:
      return "loop";
  }
  return "none";
}

std::vector<std::string> prefixes_of(bool table_info::*property,
                                     std::span<const table_info> tables) {
  std::vector<std::string> prefixes;
  for (const auto& info : tables)
    if (info.*property)
      prefixes.emplace_back(info.id.bytes());
  return prefixes;
}

} // namespace tutti::engine::rows
