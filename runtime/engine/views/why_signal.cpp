#include "runtime/base/shell_word.hpp"
#include "runtime/engine/views/why.hpp"
#include "runtime/model/ids.hpp"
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
  std::string options;
  if (x.match_params)
    for (auto& [name, wanted] : *x.match_params)
      options += " -p " + shell_word(name + "=" + fitting_text(wanted));
  return shell_operand(x.name, options);
}

/// Steps announce signals of any name; the API does not.
std::string advice_text(const model::signal_dependency& x) {
  return model::name_flaw(x.name) ? "only a step can announce a signal of this name"
                                  : "'tutti signal " + command_text(x) + "' announces one";
}

} // namespace

std::string signal_command(const step_state& attempt) {
  for (const auto& x : *attempt.dependencies->dependencies)
    if (x.status == model::signal_match_status::pending)
      return model::name_flaw(x.name) ? "" : "signal " + command_text(x);
  return {};
}

std::string signals_text(const step_state& attempt) {
  constexpr std::size_t shown_max = 5;
  std::string out;
  std::size_t count = 0;
  for (auto& x : *attempt.dependencies->dependencies)
    if (x.status == model::signal_match_status::pending && ++count <= shown_max)
      out += (out.empty() ? "it waits for signal [" : "; and for signal [") + x.name + "]"
             + conditions_text(x) + "; " + advice_text(x);
  if (count > shown_max)
    out += "; and for " + std::to_string(count - shown_max) + " more";
  return out;
}

} // namespace tutti::engine::views::reasons
