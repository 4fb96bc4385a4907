#include "actors/executors/files/env_file.hpp"

#include <algorithm>
#include <optional>

namespace tutti::files {

namespace {

constexpr std::size_t env_value_bytes_max = 64 << 10;
constexpr std::size_t env_entries_max = 1000;
constexpr std::string_view env_blanks = " \t";

std::string_view take_env_text(std::string_view& text, std::size_t count) {
  const auto taken = text.substr(0, count);
  text.remove_prefix(taken.size());
  return taken;
}

void skip_env_blanks(std::string_view& text) {
  take_env_text(text, text.find_first_not_of(env_blanks));
}

std::optional<std::string> take_quoted_env_value(std::string_view& text) {
  const std::string_view escapes = text[0] == '"' ? R"(\'"abfnrtv)" : R"(\')";
  constexpr std::string_view meanings = "\\'\"\a\b\f\n\r\t\v";
  std::string value;
  for (std::size_t at = 1; at < text.size(); ++at) {
    if (text[at] == text[0]) {
      text.remove_prefix(at + 1);
      skip_env_blanks(text);
      return text.empty() || text.find_first_of("#\r\n") == 0 ? std::optional{value} : std::nullopt;
    }
    const auto escape = text[at] == '\\' && at + 1 < text.size() ? escapes.find(text[at + 1])
                                                                 : std::string_view::npos;
    value += escape == std::string_view::npos ? text[at] : meanings[escape];
    at += escape == std::string_view::npos ? 0 : 1;
  }
  return std::nullopt;
}

std::optional<std::string> take_env_value(std::string_view& text) {
  skip_env_blanks(text);
  if (text.starts_with('"') || text.starts_with('\''))
    return take_quoted_env_value(text);
  auto value = take_env_text(text, text.find_first_of("\r\n"));
  value = value.substr(0, std::min(value.find(" #"), value.find("\t#")));
  return std::string{value.substr(0, value.find_last_not_of(env_blanks) + 1)};
}

/// Replaces `${NAME}` and `${NAME:-DEFAULT}`.
std::string expand_env_value(std::string_view value, const variable_list& environment,
                             const variable_list& earlier) {
  std::string expanded;
  while (expanded.size() <= env_value_bytes_max
         && value.find('}', value.find("${")) != std::string_view::npos) {
    expanded += take_env_text(value, value.find("${"));
    auto reference = take_env_text(value, value.find('}')).substr(2);
    value.remove_prefix(1);
    const auto name = take_env_text(reference, reference.find(":-"));
    take_env_text(reference, 2);
    for (const auto* variables : {&earlier, &environment})
      for (const auto& variable : *variables)
        reference = variable.first == name ? variable.second : reference;
    expanded += reference;
  }
  return expanded.append(value);
}

} // namespace

result<variable_list> parse_env_file(std::string_view text, const variable_list& environment) {
  variable_list variables;
  take_env_text(text, text.starts_with("\xEF\xBB\xBF") ? 3 : 0);
  while (!text.empty()) {
    take_env_text(text, text.find_first_not_of(" \t\r\n"));
    take_env_text(text, text.starts_with("export ") ? 7 : 0);
    skip_env_blanks(text);
    const std::string name{take_env_text(text, text.find_first_of("=# \t\r\n"))};
    skip_env_blanks(text);
    if (!name.empty() && text.starts_with('=')) {
      text.remove_prefix(1);
      auto value = take_env_value(text);
      if (value)
        value = expand_env_value(*value, environment, variables);
      if (value && value->size() > env_value_bytes_max)
        return error{ec::too_large, "The value of " + name
                                      + " in .env exceeds 64 KiB; put it in a file of its own"};
      if (value && variables.size() == env_entries_max)
        return error{ec::too_large, ".env has more than " + std::to_string(env_entries_max)
                                      + " variables; remove those that steps do not need"};
      if (value && (name + *value).find('\0') == std::string::npos)
        variables.emplace_back(name, std::move(*value));
    }
    take_env_text(text, text.find_first_of("\r\n"));
  }
  return variables;
}

} // namespace tutti::files
