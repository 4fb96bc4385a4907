#pragma once

#include <string>
#include <string_view>

namespace tutti::engine {

/// An error from a timeline without the Java exception names and wrappers that Maestro's routes
/// must return. For display only. Returns an empty string if nothing else is left.
std::string plain_error(std::string_view error);

/// The same for Maestro's notes about an action or a timeout. Other notes are returned unchanged.
std::string plain_note(std::string_view note);

} // namespace tutti::engine
