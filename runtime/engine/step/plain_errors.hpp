#pragma once

#include <string>
#include <string_view>

namespace tutti::engine {

/// An error from a timeline without the Java exception names and wrappers that Maestro's routes
/// must return. For display only. Returns an empty string if nothing else is left.
std::string plain_error(std::string_view error);

} // namespace tutti::engine
