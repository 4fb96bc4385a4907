#include "runtime/base/error_reasons.hpp"
#include "runtime/base/shell_word.hpp"
#include "runtime/dsl/connection_reader.hpp"
#include "runtime/model/projects/project.hpp"
#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/document_kinds.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/project/directory_scan.hpp"
#include "tools/ctl/project/push_project.hpp"
#include "tools/ctl/strict_validation.hpp"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <map>
#include <set>
#include <system_error>
#include <utility>

namespace tutti::ctl {

namespace {

struct check_result {
  std::string file;
  std::vector<diagnostic> mistakes;
  std::vector<diagnostic> hints;
  std::string workflow_id{};
  strict_rule strict{};
  std::set<std::string> defined{}; ///< `workflow:ID` and `connection:NAME`
  boost::json::array dangling{};
};

/// @returns an error when the server could not be asked
result<findings> examine_remotely(const server_link& link, const definition_file& file,
                                  boost::json::array& dangling) {
  if (file.incomplete)
    return findings{mistakes_of(file, *file.incomplete), {}};
  const auto answer = link.send("PUT",
                                file.json ? "/api/v3/workflows/actions/validate"
                                          : "/api/v3/workflows/actions/validate/yaml",
                                file.text, file.content_type());
  if (!answer && exit_code_of_error(answer.error().code) != exit_code::refused)
    return answer.error();
  if (!answer)
    return findings{mistakes_of(file, answer.error()), hints_of(file)};
  auto hints = hints_of(file);
  for (auto& warning : server_warnings(*answer))
    hints.push_back(std::move(warning));
  std::ranges::copy(elements_of(*answer, "dangling"), std::back_inserter(dangling));
  return findings{{}, std::move(hints)};
}

/// Without a `server`, the check is local.
result<check_result> check_file(const server_link* server, const std::string& name,
                                const result<definition_set>& definitions) {
  if (!definitions && definitions.error().code == ec::unprocessable)
    return check_result{name, diagnostics_of({definitions.error().message}), {}};
  if (!definitions)
    return definitions.error();
  check_result checked{name, {}, {}};
  for (const auto& file : definitions->files) {
    if (is_maestro_template(file.text)) {
      if (const auto valid = check_maestro_template(file.text, file.json); !valid)
        std::ranges::move(mistakes_of(file, valid.error()), std::back_inserter(checked.mistakes));
      continue;
    }
    const auto found = server && !file.kind() ? examine_remotely(*server, file, checked.dangling)
                                              : examine(file);
    if (!found)
      return found.error();
    checked.mistakes.insert(checked.mistakes.end(), found->mistakes.begin(), found->mistakes.end());
    checked.hints.insert(checked.hints.end(), found->hints.begin(), found->hints.end());
    checked.strict.add(file);
    checked.workflow_id = text_of(workflow_of(file), "id");
    if (!file.kind())
      checked.defined.insert("workflow:" + checked.workflow_id);
    else if (const auto connection = dsl::read_connection(file.text))
      checked.defined.insert("connection:" + connection->name);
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
    x.hints.push_back({.line = 0,
                       .column = 0,
                       .path = {},
                       .message = first->second + " also has the workflow id \"" + x.workflow_id
                                  + "\"; the file that is pushed last replaces the other"});
}

std::vector<diagnostic> project_file_hints(const invocation& call, const local_project& project,
                                           const definition_file& file, bool remote) {
  const auto id = text_of(workflow_of(file), "id");
  if (id.empty())
    return {};
  auto hints = hints_of(file);
  if (remote || model::project_of_name(id) == project.name)
    return hints;
  const auto outside = diagnostics_of(
    {"the workflow id \"" + id + "\" does not start with \"" + project.name
     + ".\"; a push fails unless the workflow was moved into the project, which --remote checks"});
  print_diagnostics(call, file.name, "note", outside);
  return hints;
}

result<std::vector<check_result>> check_project_files(const invocation& call, bool remote,
                                                      const std::string& directory) {
  const auto project = load_project(call, directory);
  file_errors warnings;
  const auto errors = project ? check_project(call, *project, remote, warnings) : project.error();
  if (!errors)
    return errors.error();
  std::map<std::string, findings> by_file;
  for (const auto& [name, mistakes] : *errors)
    by_file[name].mistakes = mistakes;
  for (const auto& [name, hints] : warnings)
    by_file[name].hints = hints;
  // After an error, the other files may not have been checked.
  if (errors->empty())
    for (const auto& file : project->files)
      std::ranges::move(project_file_hints(call, *project, file, remote),
                        std::back_inserter(by_file[file.name].hints));
  std::map<std::string, strict_rule> rules;
  for (const auto& file : project->files)
    rules[file.name].add(file);
  std::vector<check_result> all;
  all.reserve(by_file.size());
  for (const auto& [name, found] : by_file)
    all.push_back({name, found.mistakes, found.hints, {}, rules[name]});
  return all;
}

/// A directory stands for what `tutti push` would take from it.
result<std::vector<check_result>> check_argument(const invocation& call, const server_link* server,
                                                 const std::string& argument) {
  if (is_project_directory(argument))
    return check_project_files(call, server != nullptr, argument);
  std::vector<check_result> all;
  std::optional<error> failure;
  const auto add = [&](const std::string& name, const result<definition_set>& definitions) {
    if (auto checked = failure ? *failure : check_file(server, name, definitions))
      all.push_back(*std::move(checked));
    else
      failure = checked.error();
  };
  if (!is_folder(argument))
    add(argument, load_definitions(call, argument));
  else if (const auto dags = load_dag_directory(call, argument); !dags)
    add(argument, dags.error());
  else if (!dags->empty())
    for (const auto& dag : *dags)
      add(dag.name, definition_set{.files = {dag}});
  else if (const auto names = definitions_in(argument))
    for (const auto& name : *names)
      add(name, load_definitions(call, name));
  else
    return names.error();
  if (failure)
    return *failure;
  return all;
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

/// The server does not know what the other files define.
void hint_at_dangling_names(std::vector<check_result>& results) {
  std::set<std::string> defined;
  for (auto& checked : results)
    defined.merge(checked.defined);
  for (auto& checked : results)
    for (const auto& name : checked.dangling)
      if (!defined.contains(text_of(name, "kind") + ":" + text_of(name, "name")))
        checked.hints.push_back(diagnostics_of({text_of(name, "message")}).front());
}

exit_code handle_validate(const invocation& call) {
  const bool remote = call.given.has("remote") || call.given.has("server");
  const auto link = call.link();
  boost::json::array all;
  bool valid = true;
  std::map<std::string, std::string> first_files;
  std::vector<check_result> results;
  std::optional<error> failure;
  for (const auto& argument : call.given.words)
    if (auto more = failure ? *failure : check_argument(call, remote ? &link : nullptr, argument))
      std::ranges::move(*more, std::back_inserter(results));
    else
      failure = more.error();
  hint_at_dangling_names(results);
  for (auto& checked : results) {
    hint_at_same_id(checked, first_files);
    if (call.given.has("strict"))
      checked.strict.apply(checked.hints, checked.mistakes);
    valid = valid && checked.mistakes.empty();
    if (call.json)
      all.push_back(as_json(checked));
    say(call, checked, remote);
  }
  // A file that cannot be read is a mistake on the command line; a silent server is not.
  if (failure)
    return failure->code == ec::bad_request ? report_usage(call, failure->message)
                                            : report(call, *failure);
  if (call.json)
    call.out() << pretty(all);
  return valid ? exit_code::ok : exit_code::refused;
}

} // namespace

command validate_command() {
  return {
    .name = "validate",
    .summary = "validate definitions without storing them",
    .arguments = {"FILE|DIR...", 1, SIZE_MAX},
    .flags = {{"remote", 0, "", "validate on the server"},
              {"strict", 0, "", "treat warnings as errors"}},
    .help
    = "  FILE is YAML, JSON or FILE.py[:NAME]. A DIR stands for the files that 'tutti push'\n"
      "  would take from it. Validation runs locally. With --remote or --server it runs\n"
      "  on the server, which also applies its own limits and job templates. Errors have the form\n"
      "  FILE:LINE:COLUMN: error: MESSAGE. Warnings point out what is valid but probably\n"
      "  unintended, such as a misspelled key that becomes a param.\n",
    .examples = "  tutti validate --strict workflows/ flow.py\n"
                "  tutti validate --remote backfill.yaml\n",
    .run = handle_validate,
  };
}

} // namespace tutti::ctl
