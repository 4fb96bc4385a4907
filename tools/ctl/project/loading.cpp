#include "tools/ctl/project/loading.hpp"

#include "actors/http/utf8.hpp"
#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/project/directory_scan.hpp"
#include "tools/ctl/python_export.hpp"
#include "tools/ctl/python_kind.hpp"

#include <algorithm>
#include <set>

// Turns a project's directory into the complete list of its definitions: scans it, reads the
// scripts and bundles of the YAML files, and has the Python packages compile workflows and DAGs.
// Errors are collected by file, so that one attempt shows them all, and any error prevents the
// deployment. Files that yield no definition are named on standard error, so that none is left out
// unnoticed.
namespace tutti::ctl {

namespace {

void name_ignored_files(const invocation& call, const std::vector<std::string>& paths) {
  constexpr std::size_t named_max = 20;
  if (paths.empty())
    return;
  call.err() << "tutti: no definitions were read from: ";
  for (std::size_t at = 0; at < std::min(paths.size(), named_max); ++at)
    call.err() << (at == 0 ? "" : ", ") << one_line(paths[at]);
  if (paths.size() > named_max)
    call.err() << " and " << paths.size() - named_max << " more";
  call.err() << "\n";
}

std::vector<diagnostic> located_mistakes(const error& why) {
  auto located = dsl::mistakes_of(why);
  return located.empty() ? diagnostics_of({why.message}) : located;
}

/// Has a Python package compile the files of `request`, and adds their definitions to `project`. An
/// error in the user's code goes to `project.errors`; only other failures are returned.
status add_exported(const invocation& call, const python_package& package,
                    const directory_export& request, local_project& project) {
  if (request.files.empty())
    return unit{};
  auto exported = export_python_directory(call, package, request);
  if (exported)
    std::ranges::move(exported->files, std::back_inserter(project.files));
  else if (exported.error().code == ec::unprocessable)
    project.errors[project.directory] = diagnostics_of({exported.error().message});
  else
    return exported.error();
  return unit{};
}

/// Whether the file is a definition for Tutti. Its root key is not enough, because the
/// configuration files of DAGs often have one such as `source`, so such a document must also be
/// valid.
bool is_tutti_document(const std::string& name) {
  const auto file = read_definition_text(name);
  if (!file)
    return false;
  if (const auto* kind = file->kind())
    return kind->check(file->text).has_value();
  const auto kind = dsl::document_kind_in(file->text);
  return kind ? *kind == "workflow" : file->text.find("workflow:") != std::string::npos;
}

bool has_tutti_documents(const std::string& directory) {
  const auto names = definitions_in(directory);
  return names && std::ranges::any_of(*names, is_tutti_document);
}

} // namespace

result<local_project> load_project(const invocation& call, const std::filesystem::path& directory) {
  auto written = TUTTI_TRY(read_definition_text(directory / dsl::project_file_name));
  local_project project{directory, std::move(written)};
  const auto settings = dsl::read_project_file(project.project_file.text);
  if (!settings) {
    project.errors[project.project_file.name] = located_mistakes(settings.error());
    return project;
  }
  auto found = TUTTI_TRY(scan_directory(directory, *settings));
  project.name = settings->name;
  project.files = std::move(found.documents);
  project.ignored = std::move(found.ignored);
  // The files that define something, which the bundles of Python steps need not contain.
  auto definitions = found.python_files;
  definitions.emplace_back(dsl::project_file_name);
  bundle_cache bundles;
  for (auto& file : project.files) {
    definitions.push_back(std::filesystem::path{file.name}.lexically_relative(directory));
    complete_definition(call, file, bundles);
    if (!http::is_utf8(file.text) || !http::is_utf8(definitions.back()))
      project.errors[file.name]
        = diagnostics_of({"the file or its name is not UTF-8; save it as UTF-8"});
    else if (file.incomplete)
      project.errors[file.name] = mistakes_of(file, *file.incomplete);
  }
  auto added = add_exported(call, airflow_package,
                            {directory, found.dag_files, definitions, project.name}, project);
  definitions.insert(definitions.end(), found.dag_files.begin(), found.dag_files.end());
  if (added)
    added = add_exported(call, sdk_package,
                         {directory, found.python_files, definitions, project.name}, project);
  TUTTI_TRY(added);
  std::set<std::string> without_definitions(found.python_files.begin(), found.python_files.end());
  without_definitions.insert(found.dag_files.begin(), found.dag_files.end());
  for (const auto& file : project.files)
    without_definitions.erase(
      std::filesystem::path{file.name}.lexically_relative(directory).string());
  if (project.errors.empty())
    project.ignored.insert(project.ignored.end(), without_definitions.begin(),
                           without_definitions.end());
  name_ignored_files(call, project.ignored);
  return project;
}

result<std::vector<definition_file>> load_dag_directory(const invocation& call,
                                                        const std::string& directory) {
  auto found = scan_directory(directory, {});
  // An unreadable Python file does not prevent a push of YAML files.
  if (!found && !has_tutti_documents(directory))
    return found.error();
  if (!found)
    return std::vector<definition_file>{};
  const auto warn = [&](const std::vector<std::string>& paths) {
    for (const auto& path : paths)
      print_diagnostics(call, std::filesystem::path{directory} / path, "warning",
                        diagnostics_of({"ignored, because the directory has no project file "
                                        "tutti.yaml; add one, or name this file as the argument"}));
  };
  warn(found->python_files);
  // With a factory from a package, or with ZIP files, no file of a DAG folder imports Airflow.
  const auto may_have_dags = !found->dag_files.empty()
                             || (found->documents.empty() && is_in_dag_folder(directory));
  if (!may_have_dags || has_tutti_documents(directory)) {
    warn(found->dag_files);
    std::erase_if(found->ignored, [](const auto& path) { return !path.ends_with(".py"); });
    name_ignored_files(call, found->ignored);
    return std::vector<definition_file>{};
  }
  for (const auto& document : found->documents)
    found->ignored.push_back(std::filesystem::path{document.name}.lexically_relative(directory));
  // Airflow's rules decide which Python files and linked directories are read.
  std::erase_if(found->ignored,
                [](const auto& path) { return path.ends_with(".py") || path.ends_with('/'); });
  name_ignored_files(call, found->ignored);
  auto exported = TUTTI_TRY(export_python_directory(
    call, airflow_package, {directory, found->dag_files, found->python_files}));
  if (exported.files.empty())
    return bad_request("directory '" + directory + "' has no workflows or DAGs");
  return std::move(exported.files);
}

} // namespace tutti::ctl
