#include "runtime/dsl/strict/local_variables.hpp"

#include "runtime/base/escapes.hpp"
#include "runtime/base/text.hpp"
#include "runtime/dsl/inference/util_calls.hpp"

#include <algorithm>
#include <span>
#include <vector>

namespace tutti::dsl::strict {

namespace {

using token_list = std::span<const std::string_view>;

/// Without blanks and comments.
std::vector<std::string_view> code_tokens(std::string_view expression) {
  std::vector<std::string_view> tokens;
  for (std::size_t at = 0, end = 0; at < expression.size(); at = end) {
    end = expression_token_end(expression, at);
    const auto token = expression.substr(at, end - at);
    if (!trimmed(token).empty() && !token.starts_with("//") && !token.starts_with("/*"))
      tokens.push_back(token);
  }
  return tokens;
}

/// What makes a copy of the value that follows it. Empty for any other word than a scalar type.
std::string_view copying_operation(std::string_view type) {
  if (type == "int" || type == "long" || type == "Integer" || type == "Long")
    return "0 + ";
  if (type == "double" || type == "float" || type == "Double")
    return "1.0 * ";
  if (type == "boolean" || type == "Boolean")
    return "true && ";
  return type == "String" ? "'' + " : "";
}

/// The number of tokens of the initializer at the start, if it is only a literal, a name or an item
/// of an array. Any operator creates a new value.
std::size_t shared_value_size(token_list tokens) {
  std::size_t size = 0;
  for (auto depth = 0; size < tokens.size(); ++size) {
    const auto first = tokens[size].front();
    if (depth == 0 && (first == ';' || first == ','))
      break;
    if (first == '[' || first == ']')
      depth += first == '[' ? 1 : -1;
    else if (depth == 0 && !is_alphanumeric(first) && first != '_' && first != '.' && first != '"'
             && first != '\'')
      return 0;
  }
  return size > 0 && tokens.front() != "null" ? size : 0;
}

} // namespace

bool holds_expression(std::string_view key) {
  constexpr std::string_view keys[] = {"expression", "if",        "condition",
                                       "state_expr", "validator", "transition"};
  return key.starts_with('!') || std::ranges::count(keys, key) > 0;
}

std::string with_own_variables(std::string_view expression) {
  const auto tokens = code_tokens(expression);
  std::string out;
  std::size_t copied = 0;
  std::string_view operation;
  auto is_after_loop = false;
  for (std::size_t i = 0; i + 3 < tokens.size(); ++i) {
    // The header of the first loop runs once.
    is_after_loop = is_after_loop || tokens[i] == "while" || (i > 2 && tokens[i - 3] == "for");
    if (tokens[i] == ";")
      operation = {};
    else if (!copying_operation(tokens[i]).empty())
      operation = copying_operation(tokens[i]);
    else if (tokens[i] != ",")
      continue;
    const auto first = tokens[i + 3].front();
    const auto is_name = !is_digit(first) && first != '"' && first != '\''
                         && tokens[i + 3] != "true" && tokens[i + 3] != "false";
    if (operation.empty() || tokens[i + 2] != "=" || !(is_after_loop || is_name)
        || shared_value_size(token_list{tokens}.subspan(i + 3)) == 0)
      continue;
    const auto at = static_cast<std::size_t>(tokens[i + 3].data() - expression.data());
    out.append(expression.substr(copied, at - copied)).append(operation);
    copied = at;
  }
  return out.append(expression.substr(copied));
}

// NOLINTNEXTLINE(misc-no-recursion): the depth of a document is limited
void separate_local_variables(node& tree, std::string_view key) {
  if (holds_expression(key))
    tree.text = with_own_variables(tree.text);
  for (auto& item : tree.items)
    separate_local_variables(item, key);
  for (auto& item : tree.entries)
    separate_local_variables(item.value, item.key.text);
}

} // namespace tutti::dsl::strict
