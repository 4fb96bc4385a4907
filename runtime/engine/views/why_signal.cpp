#include "runtime/engine/views/why.hpp"
#include "runtime/model/json.hpp"

namespace tutti::engine::views::reasons {

namespace {

std::string conditions_text(const model::signal_dependency& x) {
  std::string out;
  if (x.match_params)
    for (auto& [name, wanted] : *x.match_params)
      out += (out.empty() ? " with " : " and ") + name + " " + std::string{to_string(*wanted.op)}
             + " " + model::json_text(*wanted.value);
  return out;
}

/// A value that fulfils a condition.
std::string fitting_text(const model::signal_match_param& wanted) {
  if (auto* text = std::get_if<std::string>(&wanted.value->v)) {
    auto value = wanted.op == model::signal_operator::greater ? *text + "0" : *text;
    if (wanted.op == model::signal_operator::less)
      value.clear();
    // Without quotes the command line would take these for something other than a text.
    const auto misleads = value.find_first_of("0123456789-[{\"") == 0 || value == "true"
                          || value == "false";
    return misleads ? model::json_text(model::signal_value{value}) : value;
  }
  auto number = std::get<std::int64_t>(wanted.value->v);
  auto off = wanted.op == model::signal_operator::greater ? 1
             : wanted.op == model::signal_operator::less  ? -1
                                                          : 0;
  return std::to_string(number + off);
}

/// Words for a shell.
std::string command_text(const model::signal_dependency& x) {
  auto out = shell_word(x.name);
  if (x.match_params)
    for (auto& [name, wanted] : *x.match_params)
      out += " -p " + shell_word(name + "=" + fitting_text(wanted));
  return out;
}

} // namespace

std::string shell_word(const std::string& text) {
  auto plain = text.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                      "0123456789_-./=")
               == std::string::npos;
  if (text.find_first_of("$`\"\\!") == std::string::npos)
    return plain ? text : "\"" + text + "\"";
  // A shell would expand these inside double quotes.
  std::string quoted = "'";
  for (const char c : text)
    quoted += c == '\'' ? std::string{"'\\''"} : std::string(1, c);
  return quoted + "'";
}

std::string signal_command(const step_state& attempt) {
  for (const auto& x : *attempt.dependencies->dependencies)
    if (x.status == model::signal_match_status::pending)
      return "signal " + command_text(x);
  return {};
}

std::string signals_text(const step_state& attempt) {
  constexpr std::size_t shown_max = 5;
  std::string out;
  std::size_t count = 0;
  for (auto& x : *attempt.dependencies->dependencies)
    if (x.status == model::signal_match_status::pending && ++count <= shown_max)
      out += (out.empty() ? "it waits for signal [" : "; and for signal [") + x.name + "]"
             + conditions_text(x) + "; 'tutti signal " + command_text(x) + "' announces one";
  if (count > shown_max)
    out += "; and for " + std::to_string(count - shown_max) + " more";
  return out;
}

} // namespace tutti::engine::views::reasons
