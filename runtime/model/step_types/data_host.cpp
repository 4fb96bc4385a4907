#include "runtime/model/step_types/data_host.hpp"

#include "runtime/base/list_text.hpp"
#include "runtime/base/text.hpp"

#include <algorithm>

// What the data steps, such as Sql, Copy and Dbt, have in common: the command that runs their
// Python entry point, and the handling of queries.
//
// A query is passed as written, and `:name` binds a param, so that a value cannot inject SQL. A
// `${name}` in a query is rejected at the push, unless the step has enabled pasting with
// `references`.
namespace tutti::model::step_types {

namespace {

constexpr std::string_view query_name_characters
  = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";

/// Nothing unless the map and its entry are literals.
std::optional<value> literal_in_map(const value& map, std::string_view name) {
  if (const auto* entries = map.as<param_map>(); entries && entries->contains(name))
    return entries->find(name)->literal;
  if (const auto* strings = map.as<string_map>(); strings && strings->contains(name))
    return value{*strings->find(name)};
  return std::nullopt;
}

std::optional<value> literal_at_path(const step& definition, std::string_view path) {
  const auto names = split_list(path, '.');
  const auto* map = definition.params ? definition.params->find(names.front()) : nullptr;
  auto found = map != nullptr ? map->literal : std::nullopt;
  for (std::size_t i = 1; found && i < names.size(); ++i)
    found = literal_in_map(*found, names[i]);
  return found;
}

/// The name in the first `${name}` or `${name@step}`; empty if there is none.
std::string first_reference_in_query(std::string_view query) {
  constexpr std::size_t name_bytes_max = 200;
  for (auto at = query.find("${"); at != std::string_view::npos; at = query.find("${", at + 1)) {
    const auto rest = query.substr(at + 2, name_bytes_max);
    const auto end = rest.find_first_not_of(query_name_characters);
    // `$${a}$$` is an array in dollar quotes.
    const auto follows_dollar = at > 0 && query[at - 1] == '$';
    if (!follows_dollar && end != 0 && end != std::string_view::npos && !is_digit(rest[0])
        && (rest[end] == '}' || rest[end] == '@'))
      return std::string{rest.substr(0, end)};
  }
  return {};
}

status check_statement_text(const std::string& path, const std::string& setting,
                            const std::string& text, bool references) {
  if (trimmed(text, " \t\r\n;").empty())
    return bad_request(path + "." + setting + " must not be empty");
  const auto name = references ? std::string{} : first_reference_in_query(text);
  if (name.empty())
    return unit{};
  return bad_request(path + "." + setting + " contains a reference to " + name + "; write :" + name
                     + " without quotes to bind the param, or IDENTIFIER(:" + name
                     + ") for the name of a table. Set " + path
                     + ".references: true to paste values into the query");
}

/// Adds the name of each `:name` in the query, but not of a cast such as `x::int`.
void add_bound_names(std::string_view query, std::vector<std::string>& names) {
  for (auto at = query.find(':'); at != std::string_view::npos; at = query.find(':', at + 1)) {
    const auto rest = query.substr(at + 1);
    const auto name = rest.substr(0, rest.find_first_not_of(query_name_characters));
    // A name with `__` would be taken for the output of a step, which a query cannot bind.
    if (!name.empty() && (at == 0 || query[at - 1] != ':')
        && name.find("__") == std::string_view::npos)
      names.emplace_back(name);
  }
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the descriptor
void add_bound_names(const param_spec& spec, const value& setting,
                     std::vector<std::string>& names) {
  for (const auto& entry : spec.entries)
    if (const auto inner = literal_in_map(setting, entry.name))
      add_bound_names(entry, *inner, names);
  if (spec.name != "query" && spec.name != "where" && spec.name != "check"
      && spec.name != "partitions_query")
    return;
  if (const auto* text = setting.as<std::string>())
    add_bound_names(*text, names);
  if (const auto* statements = setting.as<std::vector<std::string>>())
    for (const auto& statement : *statements)
      add_bound_names(statement, names);
}

} // namespace

result<process_command> data_host_command(std::string_view entry,
                                          const std::vector<std::string_view>& drivers) {
  std::string names;
  for (const auto name : drivers)
    names.append(names.empty() ? "" : ",").append(name);
  process_command command{.python = python_launch{.entry = std::string{entry}, .warm = true}};
  command.env.set(std::string{drivers_variable}, std::move(names));
  return command;
}

status check_query(std::string_view path, const step& definition) {
  const std::string map{path};
  const auto query = literal_at_path(definition, map + ".query");
  if (!query)
    return unit{};
  if (literal_in_map(*query, "file"))
    return bad_request(
      map
      + ".query names a file, which only the tutti command reads. In a job with a job template, "
        "write the step type as 'type' and the template as 'sub_type'");
  const auto flag = literal_at_path(definition, map + ".references");
  // A job template may set the flag.
  const auto references = flag ? *flag == value{true} || *flag == value{std::string{"true"}}
                               : definition.sub_type.has_value();
  if (const auto other = literal_at_path(definition, map + ".partitions_query");
      other && other->as<std::string>() != nullptr)
    TUTTI_TRY(check_statement_text(map, "partitions_query", *other->as<std::string>(), references));
  if (const auto* text = query->as<std::string>())
    return check_statement_text(map, "query", *text, references);
  const auto* statements = query->as<std::vector<std::string>>();
  if (statements == nullptr || statements->empty())
    return bad_request(map + ".query must be a string, a list of strings or {file: NAME}");
  for (const auto& text : *statements)
    TUTTI_TRY(check_statement_text(map, "query", text, references));
  return unit{};
}

std::vector<std::string> bound_param_names(const step& definition) {
  std::vector<std::string> names;
  const auto* type = find(definition.type);
  if (type == nullptr || type->make_command == nullptr)
    return names;
  if (const auto settings = literal_at_path(definition, type->map))
    add_bound_names(*map_spec(*type), *settings, names);
  return names;
}

param_spec query_setting(bool required) {
  return {.name = "query",
          .type = std::nullopt,
          .help = "SQL: a string, a list of statements, or `{file: NAME}`. `:name` binds a param",
          .required = required,
          .verbatim = true};
}

param_spec references_setting() {
  return {.name = "references",
          .type = param_type::boolean,
          .help = "Whether `${name}` pastes a value into the query. Only for trusted values",
          .in_form = false};
}

param_spec bind_params_setting() {
  return {.name = "params",
          .type = param_type::map,
          .help = "Values for `:name`, in addition to the params of the step and the workflow",
          .is_data = true};
}

param_spec data_interpreter_param() {
  return {.name = "interpreter",
          .help = "A Python program that has the drivers. By default, the node provides them"};
}

} // namespace tutti::model::step_types
