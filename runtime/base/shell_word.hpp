#pragma once

#include <string>

/// Names in the commands that messages suggest.
namespace tutti {

/// Quoted where a shell would change it.
std::string shell_word(const std::string& text);

/// A name that must not be read as an option: behind `--` if need be. No option may follow it.
std::string shell_operand(const std::string& name);

/// A name and its options, each of which begins with a blank, in an order that reads right.
std::string shell_operand(const std::string& name, const std::string& options);

} // namespace tutti
