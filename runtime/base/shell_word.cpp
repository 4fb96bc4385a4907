#include "runtime/base/shell_word.hpp"

namespace tutti {

namespace {

/// A dash alone stands for the standard input.
bool reads_as_option(const std::string& name) {
  return name.size() > 1 && name.front() == '-';
}

} // namespace

std::string shell_word(const std::string& text) {
  const auto plain = !text.empty()
                     && text.find_first_not_of(
                          "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                          "0123456789_-./=:@")
                          == std::string::npos;
  if (text.find_first_of("$`\"\\!") == std::string::npos)
    return plain ? text : "\"" + text + "\"";
  // A shell would expand these inside double quotes.
  std::string quoted = "'";
  for (const char c : text)
    quoted += c == '\'' ? std::string{"'\\''"} : std::string(1, c);
  return quoted + "'";
}

std::string shell_operand(const std::string& name) {
  return (reads_as_option(name) ? "-- " : "") + shell_word(name);
}

std::string shell_operand(const std::string& name, const std::string& options) {
  if (options.empty() || !reads_as_option(name))
    return shell_operand(name) + options;
  return options.substr(1) + " " + shell_operand(name);
}

} // namespace tutti
