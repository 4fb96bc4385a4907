#pragma once

#include "runtime/base/error.hpp"

#include <string>
#include <vector>

/// Makes Tutti's programs independent of the image of a step, which may have any C library or none:
///
/// - `bin/tutti-step` is linked statically.
/// - `bin/ld.so` is the dynamic loader. A program that it runs finds `tutti-step` beside it.
/// - `bin/tutti` and `bin/tutti-uv` are scripts that call the loader.
/// - `lib` has the other programs, and all their libraries.
namespace tutti::step {

/// Copies the programs that are beside this one. Any user can run the copies.
status install_for_pod(const std::string& directory);

std::vector<std::string> installed_command(const std::string& directory,
                                           const std::string& program);

} // namespace tutti::step
