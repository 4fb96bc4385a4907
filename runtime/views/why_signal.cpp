#include "runtime/base/shell_word.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/json.hpp"
#include "runtime/views/why.hpp"

// Words the wait of a step for signals, for `tutti why`: which events are missing, and a command
// that would send a matching one.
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
model::signal_value fitting_value(const model::signal_match_param& wanted) {
  if (auto* text = std::get_if<std::string>(&wanted.value->v)) {
    auto value = wanted.op == model::signal_operator::greater ? *text + "0" : *text;
    if (wanted.op == model::signal_operator::less)
      value.clear();
    return {value};
  }
  auto number = std::get<std::int64_t>(wanted.value->v);
  auto off = wanted.op == model::signal_operator::greater ? 1
             : wanted.op == model::signal_operator::less  ? -1
                                                          : 0;
  return {number + off};
}

std::string fitting_text(const model::signal_match_param& wanted) {
  const auto value = fitting_value(wanted);
  const auto* text = std::get_if<std::string>(&value.v);
  // Without quotes, the command line would parse these values as JSON and not as a string.
  const auto misleads = !text || text->find_first_of("0123456789-[{\"") == 0 || *text == "true"
                        || *text == "false";
  return misleads ? model::json_text(value) : *text;
}

/// The signal's name and `-p` options, quoted for a shell.
std::string command_text(const model::signal_dependency& x) {
  std::string options;
  if (x.match_params)
    for (auto& [name, wanted] : *x.match_params)
      options += " -p " + shell_word(name + "=" + fitting_text(wanted));
  return shell_operand(x.name, options);
}

/// A step can announce a signal of any name, but the API accepts only valid ones.
std::string advice_text(const model::signal_dependency& x) {
  return model::name_flaw(x.name) ? "only a step can send a signal with this name"
                                  : "send one with 'tutti signal send " + command_text(x) + "'";
}

} // namespace

std::string signal_command(const step_state& attempt) {
  for (const auto& x : *attempt.dependencies->dependencies)
    if (x.status == model::signal_match_status::pending)
      return model::name_flaw(x.name) ? "" : "signal send " + command_text(x);
  return {};
}

void add_missing_signal(json::object& out, const step_state& attempt) {
  for (const auto& dependency : *attempt.dependencies->dependencies) {
    if (dependency.status != model::signal_match_status::pending)
      continue;
    json::object params;
    if (dependency.match_params)
      for (const auto& [name, condition] : *dependency.match_params)
        params[name] = model::to_json(fitting_value(condition));
    if (!model::name_flaw(dependency.name))
      out["signal"] = json::object{{"name", text(dependency.name)}, {"params", std::move(params)}};
    return;
  }
}

std::string signals_text(const step_state& attempt, bool with_commands) {
  constexpr std::size_t shown_max = 5;
  std::string out;
  std::size_t count = 0;
  for (auto& x : *attempt.dependencies->dependencies)
    if (x.status == model::signal_match_status::pending && ++count <= shown_max)
      out += (out.empty() ? "waiting for signal [" : "; and for signal [") + x.name + "]"
             + conditions_text(x) + (with_commands ? "; " + advice_text(x) : "");
  if (count > shown_max)
    out += "; and for " + std::to_string(count - shown_max) + " more";
  return out;
}

} // namespace tutti::engine::views::reasons
