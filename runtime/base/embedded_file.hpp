#pragma once

#include <string_view>

namespace tutti {

/// A file that the build has put into the program; see cmake/TuttiEmbed.cmake.
struct embedded_file {
  std::string_view name; ///< relative to the embedded folder
  std::string_view bytes;
  std::string_view digest; ///< hexadecimal; changes with the bytes
};

} // namespace tutti
