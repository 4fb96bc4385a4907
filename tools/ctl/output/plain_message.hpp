#pragma once

#include "tools/ctl/output/json_view.hpp"

#include <string>
#include <string_view>

/// The API keeps Maestro's messages, which name Java classes and internal terms. These functions
/// reword them for display. Nothing may decide anything by their result.
namespace tutti::ctl {

/// The message on one line. A message that is not Maestro's, such as the error of a user's program,
/// keeps its words.
std::string plain_message(std::string_view message);

/// `plain_message` of the field `message`.
std::string message_of(const json_value& object);

/// Whether an element of `errors` is only the name of a Java exception.
bool is_exception_name(std::string_view detail);

} // namespace tutti::ctl
