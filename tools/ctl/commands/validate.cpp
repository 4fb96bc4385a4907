#include "runtime/base/error_reasons.hpp"
#include "runtime/base/shell_word.hpp"
#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/actions/send_definition.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <map>
#include <system_error>
#include <utility>

namespace tutti::ctl {

namespace {

struct check_result {
  std::string file;
  std::vector<diagnostic> mistakes;
  std::vector<diagnostic> hints;
  std::string workflow_id{};
};

/// @returns an error when the server could not be asked
result<findings> examine_remotely(const server_link& link, const definition_file& file) {
  if (file.incomplete)
    return findings{mistakes_of(file, *file.incomplete), {}};
  const auto answer = send_definition(link, "PUT",
                                file.json ? "/api/v3/workflows/actions/validate"
                                          : "/api/v3/workflows/actions/validate/yaml",
                                file, file.text);
  if (!answer && exit_code_of_error(answer.error().code) != exit_code::refused)
    return answer.error();
  if (!answer)
    return findings{mistakes_of(file, answer.error()), hints_of(file)};
  auto hints = hints_of(file);
  for (auto& warning : diagnostics_of(strings_of(*answer, "warnings")))
    hints.push_back(std::move(warning));
  return findings{{}, std::move(hints)};
}

/// Without a `server`, the check is local.
result<check_result> check_file(const invocation& call, const server_link* server,
                                const std::string& name) {
  const auto definitions = load_definitions(call, name);
  if (!definitions && definitions.error().code == ec::unprocessable)
    return check_result{name, diagnostics_of({definitions.error().message}), {}};
  if (!definitions)
    return definitions.error();
  check_result checked{name, {}, {}};
  for (const auto& file : definitions->files) {
    const auto found = server && !file.kind() ? examine_remotely(*server, file) : examine(file);
    if (!found)
      return found.error();
    checked.mistakes.insert(checked.mistakes.end(), found->mistakes.begin(), found->mistakes.end());
    checked.hints.insert(checked.hints.end(), found->hints.begin(), found->hints.end());
    checked.workflow_id = text_of(workflow_of(file), "id");
  }
  return checked;
}

boost::json::object as_json(const check_result& x) {
  boost::json::object made{{"file", x.file}, {"valid", x.mistakes.empty()}};
  boost::json::array diagnostics;
  const auto add = [&](const char* name, const char* severity, const std::vector<diagnostic>& all) {
    auto& texts = made[name].emplace_array();
    for (const auto& found : all) {
      texts.emplace_back(to_string(found));
      diagnostics.push_back(diagnostic_json(severity, found));
    }
  };
  add("errors", "error", x.mistakes);
  add("hints", "warning", x.hints);
  made["diagnostics"] = std::move(diagnostics);
  return made;
}

bool needs_templates(const check_result& x) {
  return std::any_of(x.mistakes.begin(), x.mistakes.end(), [](const diagnostic& found) {
    return found.reason == error_reason::unknown_step_type;
  });
}

/// `first_files` has the first file of each workflow id that was checked.
void hint_at_same_id(check_result& x, std::map<std::string, std::string>& first_files) {
  if (x.workflow_id.empty())
    return;
  const auto [first, is_new] = first_files.emplace(x.workflow_id, x.file);
  std::error_code unknown;
  if (!is_new && !std::filesystem::equivalent(first->second, x.file, unknown))
    x.hints.push_back(diagnostics_of({first->second + " also has the workflow id \"" + x.workflow_id
                                      + "\"; the file that is pushed last replaces the other"})
                        .front());
}

/// The files that the words name; a folder stands for all definitions in it.
result<std::vector<std::string>> files_of(const std::vector<std::string>& words) {
  std::vector<std::string> names;
  for (const auto& word : words) {
    if (!is_folder(word)) {
      names.push_back(word);
      continue;
    }
    auto inside = definitions_in(word);
    if (!inside)
      return inside.error();
    names.insert(names.end(), inside->begin(), inside->end());
  }
  return names;
}

/// Mistakes are text wherever they go, as the errors of all verbs are.
void say(const invocation& call, const check_result& x, bool remote) {
  if (x.mistakes.empty() && !call.json)
    call.out() << printable(x.file) << ": valid\n";
  print_diagnostics(call, x.file, "error", x.mistakes);
  print_diagnostics(call, x.file, "warning", x.hints);
  if (!remote && needs_templates(x))
    call.err() << "Next: tutti validate --remote " << printable(shell_operand(x.file))
               << ", which also checks the server's job templates\n";
}

exit_code handle_validate(const invocation& call) {
  const bool remote = call.given.has("remote") || call.given.has("server");
  const auto link = call.link();
  boost::json::array all;
  bool valid = true;
  const auto names = files_of(call.given.words);
  if (!names)
    return report_usage(call, names.error().message);
  std::map<std::string, std::string> first_files;
  for (const auto& name : *names) {
    auto checked = check_file(call, remote ? &link : nullptr, name);
    // A file that cannot be read is a mistake on the command line; a silent server is not.
    if (!checked && checked.error().code == ec::bad_request)
      return report_usage(call, checked.error().message);
    if (!checked)
      return report(call, checked.error());
    hint_at_same_id(*checked, first_files);
    if (call.given.has("strict"))
      std::ranges::move(std::exchange(checked->hints, {}), std::back_inserter(checked->mistakes));
    valid = valid && checked->mistakes.empty();
    if (call.json)
      all.push_back(as_json(*checked));
    say(call, *checked, remote);
  }
  if (call.json)
    call.out() << pretty(all);
  return valid ? exit_code::ok : exit_code::refused;
}

} // namespace

command validate_command() {
  return {
    .name = "validate",
    .group = command_group::define,
    .summary = "validate definitions without storing them",
    .arguments = {"FILE|DIR...", 1, SIZE_MAX},
    .flags = {{"remote", 0, "", "validate on the server"},
              {"strict", 0, "", "treat warnings as errors"}},
    .help
    = "  FILE is YAML, JSON or FILE.py[:NAME]. A DIR stands for all .yaml, .yml and .json files\n"
      "  in it and its subdirectories. Validation runs locally. With --remote or --server it runs\n"
      "  on the server, which also applies its own limits and job templates. Errors have the form\n"
      "  FILE:LINE:COLUMN: error: MESSAGE. Warnings point out what is valid but probably\n"
      "  unintended, such as a misspelled key that becomes a param.\n",
    .examples = "  tutti validate --strict workflows/ flow.py\n"
                "  tutti validate --remote backfill.yaml\n",
    .run = handle_validate,
  };
}

} // namespace tutti::ctl
