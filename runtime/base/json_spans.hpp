#pragma once

#include <optional>
#include <string_view>

/// Finds the values in a JSON text that is too large to be parsed as a whole. Validates nothing.
namespace tutti {

/// Removes white space and then `token` from the front. False if something else follows.
bool take_json_punctuation(std::string_view& text, char token);

/// Removes white space and a value from the front, and returns the value. Nothing unless the text
/// continues after it.
std::optional<std::string_view> take_json_span(std::string_view& text);

} // namespace tutti
