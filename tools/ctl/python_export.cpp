#include "tools/ctl/python_export.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"

#include <fcntl.h>
#include <spawn.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <fstream>
#include <sstream>

namespace tutti::ctl {

namespace {

constexpr std::int64_t manifest_format = 1;
/// The exit code of the SDK for an error in the user's file.
constexpr int export_rejected = 2;

enum class interpreter_output : std::uint8_t {
  none,
  errors,
  all
};

/// The SDK exports locks with the bundled uv if the user has no other.
std::string bundled_uv_variable(const surroundings& around) {
  return "TUTTI_BUNDLED_UV=" + around.program_folder + "/tutti-uv";
}

/// @param variable `NAME=value`, added to this program's environment
/// @returns the exit code; 128 and the signal if it was killed
result<int> run_interpreter(std::vector<std::string> words, interpreter_output shown,
                            std::string variable = {}) {
  std::vector<char*> variables;
  for (auto* const* inherited = environ; *inherited != nullptr; ++inherited)
    variables.push_back(*inherited);
  if (!variable.empty())
    variables.push_back(variable.data());
  variables.push_back(nullptr);
  std::vector<char*> argv;
  argv.reserve(words.size() + 1);
  for (auto& word : words)
    argv.push_back(word.data());
  argv.push_back(nullptr);
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  if (shown != interpreter_output::all)
    ::posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
  if (shown == interpreter_output::none)
    ::posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO);
  // The child must not inherit the signals that this program blocks.
  sigset_t none;
  ::sigemptyset(&none);
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  ::posix_spawnattr_setsigmask(&attributes, &none);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  pid_t child = 0;
  const auto failure = ::posix_spawnp(&child, argv[0], &files, &attributes, argv.data(),
                                      variables.data());
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&files);
  if (failure != 0)
    return bad_request("cannot run the Python interpreter '" + words[0]
                       + "': " + std::generic_category().message(failure)
                       + "; activate a virtual environment, or set TUTTI_PYTHON");
  int outcome = 0;
  while (::waitpid(child, &outcome, 0) < 0)
    if (errno != EINTR)
      return error{ec::io,
                   "cannot wait for '" + words[0] + "': " + std::generic_category().message(errno)};
  return WIFEXITED(outcome) ? WEXITSTATUS(outcome) : 128 + WTERMSIG(outcome);
}

/// Anyone can create `/tmp/.venv`, which must not run as the user of a file in `/tmp`.
bool is_trusted_directory(const std::filesystem::path& directory) {
  struct stat entry {};

  return ::lstat(directory.c_str(), &entry) == 0
         && (entry.st_uid == ::geteuid() || entry.st_uid == 0);
}

/// An unrelated package on the package index is also imported as `tutti`.
bool has_sdk(const std::string& python) {
  const auto code = run_interpreter(
    {python, "-c", "import importlib.util as u, sys; sys.exit(not u.find_spec('tutti._trace'))"},
    interpreter_output::none);
  return code && *code == 0;
}

error export_failure(const std::string& python, const std::string& argument, int code) {
  if (!has_sdk(python))
    return bad_request(
      "the Python SDK (the distribution tutti-workflows) is not installed for '" + python
      + "'. Install its wheel, or the directory sdk/python of Tutti's sources: " + python
      + " -m pip install PATH. To use another interpreter, activate its virtual environment or set "
        "TUTTI_PYTHON");
  auto message = "cannot load the workflows of " + argument;
  if (code != export_rejected)
    return {ec::unprocessable,
            message + ": '" + python + "' exited with code " + std::to_string(code)};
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

result<definition_file> exported_definition(const json_value& workflow,
                                            const std::string& argument) {
  definition_file file{.name = argument,
                       .text = compact(member(workflow, "definition")),
                       .json = true,
                       .traced = true};
  for (const auto& blob : elements_of(workflow, "blobs")) {
    auto bytes = read_exported_file(text_of(blob, "path"));
    if (!bytes)
      return bytes.error();
    file.bundles.push_back({.sha256 = text_of(blob, "sha256"), .bytes = std::move(*bytes)});
  }
  for (const auto& pin : elements_of(workflow, "pins"))
    file.pins.push_back({text_of(pin, "pointer"), text_of(pin, "workflow")});
  return file;
}

result<definition_set> export_into(const surroundings& around,
                                   const std::filesystem::path& directory,
                                   const std::string& python, const std::string& argument) {
  const auto operand = argument.starts_with('-') ? "./" + argument : argument;
  const auto code
    = run_interpreter({python, "-m", "tutti", "export", operand, "--out", directory.string()},
                      interpreter_output::errors, bundled_uv_variable(around));
  if (!code)
    return code.error();
  if (*code != 0)
    return export_failure(python, argument, *code);
  const auto text = read_exported_file(directory / "manifest.json");
  if (!text)
    return export_failure(python, argument, 0);
  const auto manifest = read_json(*text);
  if (!manifest || number_of(*manifest, "format") != manifest_format
      || elements_of(*manifest, "workflows").empty())
    return bad_request(
      "the Python SDK of '" + python
      + "' does not match this version of tutti; install the same version of both");
  definition_set exported;
  if (member(*manifest, "main").is_null())
    exported.choices = strings_of(*manifest, "names");
  for (const auto& workflow : elements_of(*manifest, "workflows")) {
    auto file = exported_definition(workflow, argument);
    if (!file)
      return file.error();
    exported.files.push_back(std::move(*file));
  }
  return exported;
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

result<int> run_sdk_module(const surroundings& around, const std::string& module,
                           const std::vector<std::string>& arguments) {
  const auto python = python_interpreter(around, "./file");
  if (!has_sdk(python))
    return export_failure(python, module, 0);
  std::vector<std::string> words{python, "-m", module};
  words.insert(words.end(), arguments.begin(), arguments.end());
  return run_interpreter(std::move(words), interpreter_output::all, bundled_uv_variable(around));
}

result<definition_set> export_python_workflows(const surroundings& around,
                                               const std::string& argument) {
  const auto file = python_file_of(argument).value_or(argument);
  std::error_code why;
  if (!std::filesystem::is_regular_file(file, why))
    return bad_request("file '" + file + "' does not exist");
  auto directory = (std::filesystem::temp_directory_path(why) / "tutti-export-XXXXXX").string();
  if (why || !::mkdtemp(directory.data()))
    return error{ec::io,
                 "cannot create a temporary directory: " + std::generic_category().message(errno)};
  const auto clean_up = [directory] {
    std::error_code ignored;
    std::filesystem::remove_all(directory, ignored);
  };
  around.interrupts.set(clean_up);
  auto exported = export_into(around, directory, python_interpreter(around, file), argument);
  around.interrupts.clear();
  clean_up();
  return exported;
}

} // namespace tutti::ctl
