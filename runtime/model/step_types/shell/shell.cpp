#include "runtime/base/command_words.hpp"
#include "runtime/model/step_types/descriptor.hpp"

#include <algorithm>

// The descriptor of the Shell step, which runs either a `script` or a `command`. Its settings are
// plain params, not entries of a map. A script is passed as a file, so the push rejects an
// interpreter that would read the standard input instead, and succeed without running anything.
namespace tutti::model::step_types::shell {

namespace {

/// `bash -s` and `python3 -` read the empty standard input, and succeed without running the script.
bool reads_standard_input(const std::string& interpreter) {
  const auto words = command_words(interpreter);
  const auto is_shell = std::ranges::any_of(words, [](const std::string& word) {
    const auto name = word.substr(word.rfind('/') + 1);
    return name == "sh" || name == "bash" || name == "dash" || name == "ksh" || name == "zsh";
  });
  return std::ranges::any_of(words, [&](const std::string& word) {
    return is_shell ? word.starts_with('-') && !word.starts_with("--")
                        && word.find('s') != std::string::npos
                    : word == "-";
  });
}

status validate(const step& definition) {
  const auto has = [&](std::string_view name) {
    return definition.params && definition.params->contains(name);
  };
  const auto* param = has("script") ? definition.params->find("interpreter") : nullptr;
  if (const auto* text = param && param->literal ? param->literal->as<std::string>() : nullptr;
      text && reads_standard_input(*text))
    return bad_request("its interpreter [" + *text + "] would read the standard input, but gets "
                       + "the script as a file; remove the option -s or -");
  // A job template may supply them.
  if (definition.sub_type || has("command") != has("script"))
    return unit{};
  return bad_request(std::string{"it is a Shell step with "} + (has("command") ? "both" : "neither")
                     + " of the params command and script; exactly one of them must be defined");
}

} // namespace

descriptor describe() {
  return {
    .id = step_type::shell,
    .name = "Shell",
    .summary = "Runs a script or command as a process on a Tutti node",
    .params
    = {{.name = "script",
        .help = "The code to pass to the interpreter. It can read parameters as environment "
                "variables",
        .entries = {{.name = "file", .help = "A file beside this document"},
                    {.name = "references",
                     .type = param_type::boolean,
                     .help = "Whether `${name}` is also replaced in the file"}}},
       {.name = "command",
        .type = std::nullopt,
        .help = "A string for the default shell, or a list of the program and its arguments",
        .in_form = false},
       {.name = "interpreter",
        .help = "The program that runs the script, with any options. Default: the script's `#!` "
                "line, or `bash -euo pipefail`",
        .in_form = false}},
    .validate = validate,
    .pod = pod_support::executor,
  };
}

} // namespace tutti::model::step_types::shell
