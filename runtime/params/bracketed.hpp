#pragma once

#include <string>
#include <string_view>

namespace tutti::params {

/// Maestro's messages put names in brackets.
inline std::string bracketed(std::string_view name) {
  return "[" + std::string{name} + "]";
}

} // namespace tutti::params
