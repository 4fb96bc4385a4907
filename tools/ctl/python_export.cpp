#include "tools/ctl/python_export.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"
#include "tools/ctl/child_process.hpp"
#include "tools/ctl/dev/dev_python.hpp"
#include "tools/ctl/project/enclosing_project.hpp"
#include "tools/ctl/python_kind.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <sstream>

// The bridge from `tutti` to its Python packages. A workflow or DAG in Python is compiled by
// running `python -m MODULE export` in the user's own interpreter, which writes a manifest and
// bundles into a temporary directory. This file chooses the interpreter, passes the server and
// credentials only to a package that needs them, and reads the result. After a failure it checks
// whether the package is installed, so that a missing SDK is not blamed on the user's file.
namespace tutti::ctl {

namespace {

constexpr std::int64_t manifest_format = 1;
/// The exit code of the SDK for an error in the user's file.
constexpr int export_rejected = 2;

/// The interpreter for `file`. The package for Airflow is not built in, and installs the SDK.
result<dev_python> python_for(const invocation& call, const python_package& package,
                              const std::filesystem::path& file) {
  auto interpreter = python_interpreter(call.around, file);
  if (package.probe != sdk_package.probe)
    return dev_python{std::move(interpreter)};
  return python_with_sdk(call, std::move(interpreter));
}

child_variables package_variables(const invocation& call, const python_package& package,
                                  const dev_python& python) {
  // Locks are exported with the bundled uv if the user has no other.
  child_variables variables{{"TUTTI_BUNDLED_UV", call.around.program_folder + "/tutti-uv"},
                            {"TUTTI_PROGRAM", call.around.program_folder + "/tutti"}};
  // A bundle that stays on this machine also has the files that Git does not track.
  variables.emplace("TUTTI_EXPORT_LOCAL", call.is_dev_server || call.has_own_node ? "1" : "");
  if (const auto others = call.around.variables("PYTHONPATH").value_or(""); !python.sdk.empty())
    variables.emplace("PYTHONPATH", others.empty() ? python.sdk : python.sdk + ":" + others);
  if (package.calls_server)
    variables.insert({{"TUTTI_SERVER", call.server},
                      {"TUTTI_CONTEXT", call.context_name},
                      {"TUTTI_ENV", call.environment},
                      {"TUTTI_USER", call.user_named ? call.user : ""},
                      {"TUTTI_TOKEN", call.login.token},
                      {"TUTTI_CA_FILE", call.login.ca_file},
                      {"TUTTI_CA_PEM", call.login.ca_pem},
                      {"TUTTI_CLIENT_CERT", call.login.cert_file},
                      {"TUTTI_CLIENT_KEY", call.login.key_file},
                      {"TUTTI_TLS_SERVER_NAME", call.login.server_name}});
  // A workflow file must see the option as it would see the variable.
  if (call.given.has("env"))
    variables.emplace("TUTTI_ENV", call.given.text("env"));
  return variables;
}

/// Anyone can create `/tmp/.venv`, which must not run as the user of a file in `/tmp`.
bool is_trusted_directory(const std::filesystem::path& directory) {
  struct stat entry {};

  return ::lstat(directory.c_str(), &entry) == 0
         && (entry.st_uid == ::geteuid() || entry.st_uid == 0);
}

/// Fails with installation advice unless the interpreter can find the package.
status require_package(const invocation& call, const dev_python& selected,
                       const python_package& package) {
  const auto& python = selected.interpreter;
  const auto code = run_child(
    {python, "-c", "import importlib.util as u, sys; sys.exit(not u.find_spec(sys.argv[1]))",
     std::string{package.probe}},
    child_output::none, package_variables(call, package, selected));
  if (!code)
    return bad_request("cannot run the Python interpreter '" + python + "': " + code.error().message
                       + "; activate a virtual environment, or set TUTTI_PYTHON");
  if (*code == 0)
    return unit{};
  return bad_request(
    std::string{package.title} + " (the distribution " + std::string{package.distribution}
    + ") is not installed for '" + python + "'. Install its wheel, or the directory "
    + std::string{package.source_directory} + " of Tutti's sources: " + python
    + " -m pip install PATH. To use another interpreter, activate its virtual environment or set "
      "TUTTI_PYTHON");
}

/// One invocation of `python -m MODULE export ARGUMENT`.
struct export_call {
  python_package package;
  dev_python python;
  std::string argument;
  json_value request{}; ///< may be null; has `files` if the argument is a directory
  child_output shown = child_output::errors;
};

/// Explains a failed export. A missing package or interpreter takes precedence over the exit code.
error export_failure(const invocation& call, const export_call& what, const result<int>& code) {
  TUTTI_TRY(require_package(call, what.python, what.package));
  TUTTI_TRY(code);
  auto message = "cannot load the workflows of " + what.argument;
  if (*code != export_rejected)
    return {ec::unprocessable, message + ": '" + what.python.interpreter + "' exited with code "
                                 + std::to_string(*code)};
  return with_reason({ec::unprocessable, std::move(message)}, error_reason::invalid_definition);
}

result<std::string> read_exported_file(const std::filesystem::path& path) {
  const std::ifstream in{path, std::ios::binary};
  if (!in)
    return error{ec::io, "the Python SDK did not write " + path.filename().string()};
  std::ostringstream bytes;
  bytes << in.rdbuf();
  return std::move(bytes).str();
}

/// @param bundles those that were read before, by digest
result<definition_file> exported_definition(const json_value& workflow, const export_call& what,
                                            bundle_cache& bundles) {
  definition_file file{.name = member(what.request, "files").is_null() ? what.argument
                                                                       : text_of(workflow, "file"),
                       .text = compact(member(workflow, "definition")),
                       .json = true,
                       .traced = true};
  for (const auto& blob : elements_of(workflow, "blobs")) {
    auto& bundle = bundles[text_of(blob, "sha256")];
    if (!bundle.bytes) {
      auto bytes = TUTTI_TRY(read_exported_file(text_of(blob, "path")));
      bundle = {.sha256 = text_of(blob, "sha256"),
                .bytes = std::make_shared<const std::string>(std::move(bytes)),
                .root = text_of(blob, "root"),
                .undecided = strings_of(blob, "undecided")};
    }
    file.bundles.push_back(bundle);
  }
  file.strict_warnings = strings_of(workflow, "strict_warnings");
  for (const auto& pin : elements_of(workflow, "pins"))
    file.pins.push_back({text_of(pin, "pointer"), text_of(pin, "workflow")});
  return file;
}

result<definition_set> export_into(const invocation& call, const std::filesystem::path& directory,
                                   const export_call& what) {
  const auto operand = what.argument.starts_with('-') ? "./" + what.argument : what.argument;
  std::vector<std::string> words{
    what.python.interpreter, "-m", std::string{what.package.module}, "export", operand, "--out",
    directory.string()};
  if (!what.request.is_null()) {
    words.insert(words.end(), {"--request", (directory / "request.json").string()});
    if (!(std::ofstream{words.back()} << compact(what.request)).flush())
      return error{ec::io, "cannot write " + words.back()};
  }
  auto variables = package_variables(call, what.package, what.python);
  // A silent export must not replace the list of files that `tutti dev` could not load.
  if (what.shown == child_output::none)
    variables["TUTTI_EXPORT_FAILURES"] = "";
  const auto code = run_child(std::move(words), what.shown, variables);
  const auto text = read_exported_file(directory / "manifest.json");
  if (!code || *code != 0 || !text)
    return export_failure(call, what, code);
  const auto manifest = read_json(*text);
  if (!manifest || number_of(*manifest, "format") != manifest_format
      || !member(*manifest, "workflows").is_array())
    return bad_request(
      std::string{what.package.title} + " of '" + what.python.interpreter
      + "' does not match this version of tutti; install the same version of both");
  definition_set exported;
  // This file is not empty if the user's code has read the variable TUTTI_ENV.
  const auto reads = read_exported_file(directory / "reads-environment");
  exported.reads_environment = reads && !reads->empty();
  if (member(*manifest, "main").is_null())
    exported.choices = strings_of(*manifest, "names");
  bundle_cache bundles;
  for (const auto& workflow : elements_of(*manifest, "workflows")) {
    auto file = TUTTI_TRY(exported_definition(workflow, what, bundles));
    exported.files.push_back(std::move(file));
  }
  return exported;
}

result<definition_set> run_export(const invocation& call, const export_call& what) {
  std::error_code why;
  auto directory = (std::filesystem::temp_directory_path(why) / "tutti-export-XXXXXX").string();
  if (why || !::mkdtemp(directory.data()))
    return error{ec::io,
                 "cannot create a temporary directory: " + std::generic_category().message(errno)};
  const auto clean_up = [directory] {
    std::error_code ignored;
    std::filesystem::remove_all(directory, ignored);
  };
  call.around.interrupts.set(clean_up);
  auto exported = export_into(call, directory, what);
  call.around.interrupts.clear();
  clean_up();
  return exported;
}

/// Marks the files whose definitions differ from those for production, by exporting them again
/// without the environment. That a file reads TUTTI_ENV is not enough: steps import their module
/// again, so its definition may be the same.
void mark_environment_specific(invocation call, export_call what, definition_set& exported) {
  const auto names_variable = [](const std::string& path) {
    const auto source = read_exported_file(path);
    return source && source->find("TUTTI_ENV") != std::string::npos;
  };
  if (call.environment.empty()
      || (!exported.reads_environment
          && std::ranges::none_of(strings_of(what.request, "files"), names_variable)))
    return;
  call.environment.clear();
  call.given.flags["env"] = {""};
  what.shown = child_output::none;
  const auto texts_by_file = [](const definition_set& all) {
    std::map<std::string, std::string> texts;
    for (const auto& file : all.files)
      texts[file.name] += file.text;
    return texts;
  };
  const auto for_production = run_export(call, what);
  auto own = texts_by_file(exported);
  auto others = texts_by_file(for_production ? *for_production : definition_set{});
  const auto has_other_files = own.size() != others.size();
  for (auto& file : exported.files)
    file.is_environment_specific = has_other_files || own[file.name] != others[file.name];
}

} // namespace

std::optional<std::string> python_file_of(const std::string& argument) {
  if (argument.ends_with(".py"))
    return argument;
  const auto suffix = argument.rfind(".py:");
  if (suffix == std::string::npos || argument.find_first_of("./", suffix + 1) != std::string::npos)
    return std::nullopt;
  return argument.substr(0, suffix + 3);
}

std::string python_interpreter(const surroundings& around, const std::filesystem::path& file) {
  std::error_code ignored;
  if (auto named = around.variables("TUTTI_PYTHON").value_or(""); !named.empty())
    return named.find('/') == std::string::npos
             ? named
             : std::filesystem::absolute(named, ignored).string();
  std::vector<std::filesystem::path> environments;
  if (const auto active = around.variables("VIRTUAL_ENV").value_or(""); !active.empty())
    environments.push_back(std::filesystem::absolute(active, ignored));
  for (auto above = std::filesystem::absolute(file, ignored).lexically_normal();
       above.has_relative_path();) {
    above = above.parent_path();
    if (is_trusted_directory(above / ".venv"))
      environments.push_back(above / ".venv");
  }
  if (const auto prefix = std::filesystem::path{around.program_folder}.parent_path();
      std::filesystem::exists(prefix / "pyvenv.cfg", ignored))
    environments.push_back(prefix);
  for (const auto& environment : environments)
    if (const auto python = environment / "bin/python"; ::access(python.c_str(), X_OK) == 0)
      return python;
  return "python3";
}

exit_code run_python_command(const invocation& call, const python_package& package,
                             const std::string& module, const std::vector<std::string>& arguments) {
  // The name is a dummy: only the directory of the file matters for finding `.venv`.
  const auto python = python_for(call, package, "./file");
  if (!python)
    return report(call, python.error());
  if (const auto installed = require_package(call, *python, package); !installed)
    return report_usage(call, installed.error().message);
  std::vector<std::string> words{python->interpreter, "-m", module};
  words.insert(words.end(), arguments.begin(), arguments.end());
  const auto code = run_child(std::move(words), child_output::all,
                              package_variables(call, package, *python));
  if (!code)
    return report(call, code.error());
  for (const auto known : {exit_code::ok, exit_code::usage, exit_code::unreachable})
    if (*code == static_cast<int>(known))
      return known;
  return package.runs_steps && *code != static_cast<int>(exit_code::refused) ? exit_code::run_failed
                                                                             : exit_code::refused;
}

void store_local_secrets(const invocation& call, const std::string& file, const std::string& url) {
  std::error_code ignored;
  const auto directory = std::filesystem::absolute(file, ignored).parent_path();
  auto above = directory;
  while (!std::filesystem::exists(above / "tutti-env.toml", ignored)) {
    if (!above.has_relative_path())
      return;
    above = above.parent_path();
  }
  const dev_python python{python_interpreter(call.around, file)};
  (void)run_child({python.interpreter, "-m", "tutti._cli.local_secrets", url, directory.string()},
                  child_output::errors, package_variables(call, sdk_package, python));
}

result<definition_set> export_python_workflows(const invocation& call,
                                               const std::string& argument) {
  const auto file = python_file_of(argument).value_or(argument);
  if (std::error_code why; !std::filesystem::is_regular_file(file, why))
    return bad_request("file '" + file + "' does not exist");
  const auto source = read_definition_text(file);
  const auto kind = source ? python_kind_of(source->text) : python_kind::other;
  const auto has_dags = kind == python_kind::dags
                        || (kind == python_kind::possible_dags && is_in_dag_folder(file));
  const auto& package = has_dags ? airflow_package : sdk_package;
  auto python = TUTTI_TRY(python_for(call, package, file));
  export_call what{package, std::move(python), argument};
  if (has_dags) {
    const auto project = TUTTI_TRY(project_around(file));
    if (project)
      what.request = boost::json::object{{"project", project->settings.name},
                                         {"prefix", project->settings.name + "."}};
  }
  auto exported = run_export(call, what);
  if (exported && exported->files.empty())
    return error{ec::unprocessable, argument + " defines no workflow or DAG"};
  return exported;
}

result<definition_set> export_python_directory(const invocation& call,
                                               const python_package& package,
                                               const directory_export& request) {
  std::error_code why;
  const auto root = std::filesystem::canonical(request.directory, why);
  if (why)
    return bad_request("directory '" + request.directory.string()
                       + "' cannot be read: " + why.message());
  const auto absolute = [&](const std::vector<std::string>& names) {
    boost::json::array paths;
    for (const auto& name : names)
      paths.emplace_back((root / name).string());
    return paths;
  };
  const auto has_project = !request.project.empty();
  auto python = TUTTI_TRY(python_for(call, package, root / "file"));
  const export_call what{package, std::move(python), root.string(),
                         boost::json::object{{"files", absolute(request.files)},
                                             {"definitions", absolute(request.definitions)},
                                             {"project", has_project ? json_value(request.project)
                                                                     : json_value()},
                                             {"prefix", has_project ? request.project + "." : ""}}};
  auto exported = run_export(call, what);
  if (exported && has_project)
    mark_environment_specific(call, what, *exported);
  if (exported)
    for (auto& file : exported->files)
      file.name = request.directory / std::filesystem::path{file.name}.lexically_relative(root);
  return exported;
}

} // namespace tutti::ctl
