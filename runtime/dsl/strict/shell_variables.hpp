#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

/// Where a shell script gives values to its variables. This is an estimate, without a full parser.
namespace tutti::dsl::strict {

inline constexpr std::string_view variable_letters
  = "abcdefghijklmnopqrstuvwxyz_ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

/// The words of the last command in a part of a script, without the keywords and assignments that
/// come before its name. The last word may be incomplete.
std::vector<std::string_view> last_command_of(std::string_view before);

bool is_shell_keyword(std::string_view text);

/// Whether the part of a script ends inside `(( ))`.
bool ends_in_arithmetic(std::string_view before);

/// Whether the script sets the variable whose name it has at this position.
bool is_assignment_at(std::string_view script, std::size_t at, std::size_t size);

/// Whether the script gives the variable another value.
bool assigns_variable(std::string_view script, std::string_view name);

} // namespace tutti::dsl::strict
