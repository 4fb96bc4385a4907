#include "tools/ctl/dev/dev_python.hpp"

#include "actors/executors/process/python/python_files.hpp"
#include "runtime/base/md5.hpp"
#include "tools/ctl/api/start_run.hpp"
#include "tools/ctl/child_process.hpp"
#include "tools/ctl/python_export.hpp"

#include <cstdlib>
#include <fstream>

// Chooses and prepares the Python environment of a local server. It syncs a uv project, resolves
// the interpreter to an absolute path so that other terminals use the same one, and activates its
// virtual environment for this process and the server. If the interpreter lacks the SDK, the copy
// in this program is unpacked into the user's state directory, so nothing is installed into the
// user's environment. Every other command that needs the SDK gets that copy too.
namespace tutti::ctl {

namespace {

void prepend_to_variable(const surroundings& around, const char* name, const std::string& entry) {
  const auto others = around.variables(name).value_or("");
  export_variable(name, others.empty() ? entry : entry + ":" + others);
}

/// As `uv run` does, but it changes no file of the project and removes no package.
void sync_uv_project(const invocation& call, const std::filesystem::path& root) {
  const auto is_set = [&](const char* name) {
    return !call.around.variables(name).value_or("").empty();
  };
  if (std::error_code unknown; is_set("TUTTI_PYTHON") || is_set("VIRTUAL_ENV")
                               || !std::filesystem::exists(root / "uv.lock", unknown))
    return;
  const auto sync = [&](const std::string& uv) {
    return run_child({uv, "sync", "--frozen", "--inexact", "--directory", root},
                     child_output::errors);
  };
  auto code = sync("uv");
  if (!code)
    code = sync(call.around.program_folder + "/tutti-uv");
  if (!code || *code != 0)
    call.err() << "tutti: warning: 'uv sync' failed, so the packages of uv.lock may be missing\n";
}

status unpack_sdk(const std::filesystem::path& directory) {
  for (const auto& file : python_files()) {
    const auto path = directory / "tutti" / file.name;
    std::error_code ignored;
    std::filesystem::create_directories(path.parent_path(), ignored);
    if (!(std::ofstream{path, std::ios::binary} << file.bytes).flush())
      return error{ec::io, "cannot write " + path.string()};
  }
  return unit{};
}

/// The copy that all commands share, so that Python compiles it only once. It appears atomically.
/// @returns empty if the user has no writable home
std::filesystem::path shared_sdk(const surroundings& around) {
  const auto state = user_state_directory(around.variables);
  if (state.empty())
    return {};
  std::string hashes;
  for (const auto& file : python_files())
    hashes.append(file.name).append(std::to_string(std::hash<std::string_view>{}(file.bytes)));
  const auto path = use_expiring_entry(state / "sdk" / md5_hex(hashes));
  std::error_code ignored;
  if (!std::filesystem::exists(path, ignored)) {
    const auto partial = path.string() + "." + new_uuid();
    if (unpack_sdk(partial))
      std::filesystem::rename(partial, path, ignored);
    std::filesystem::remove_all(partial, ignored);
  }
  return std::filesystem::exists(path, ignored) ? path : "";
}

status provide_sdk(const surroundings& around, dev_python& python) {
  if (python.sdk = shared_sdk(around); !python.sdk.empty())
    return unit{};
  std::error_code failure;
  python.sdk = std::filesystem::temp_directory_path(failure) / "tutti-sdk-XXXXXX";
  if (failure || !::mkdtemp(python.sdk.data()))
    return error{ec::io, "cannot create the temporary directory " + python.sdk};
  python.sdk_owner = {nullptr, [path = python.sdk](const void*) {
                        std::error_code ignored;
                        std::filesystem::remove_all(path, ignored);
                      }};
  return unpack_sdk(python.sdk);
}

/// Prints the interpreter's path, a space, and 1 or 0 for whether it has the SDK.
auto probe_interpreter(const std::string& interpreter) {
  return output_of_child(
    {interpreter, "-c",
     "import sys; sys.path = list(filter(None, sys.path)); import importlib.util as u; "
     "print(sys.executable, int(bool(u.find_spec('tutti'))), end='')"});
}

} // namespace

result<dev_python> python_with_sdk(const invocation& call, std::string interpreter) {
  dev_python python{std::move(interpreter)};
  // These have called `use_dev_python`.
  if (call.has_own_node || call.around.variables(dev_push_variable))
    return python;
  if (const auto found = probe_interpreter(python.interpreter); found && found->ends_with('0'))
    TUTTI_TRY(provide_sdk(call.around, python));
  return python;
}

result<dev_python> prepare_dev_python(const invocation& call, const std::filesystem::path& root,
                                      const std::filesystem::path& directory) {
  sync_uv_project(call, root);
  dev_python python{python_interpreter(call.around, directory / "file")};
  // YAML workflows need no interpreter.
  const auto found = probe_interpreter(python.interpreter);
  // Steps and other terminals may have another `python3`. A path stays, since it may be a wrapper.
  if (found && found->starts_with('/') && !python.interpreter.starts_with('/'))
    python.interpreter = found->substr(0, found->rfind(' '));
  const auto environment = std::filesystem::path{python.interpreter}.parent_path().parent_path();
  if (std::error_code unknown; std::filesystem::exists(environment / "pyvenv.cfg", unknown)) {
    python.interpreter = environment / "bin/python";
    export_variable("VIRTUAL_ENV", environment);
    export_variable("TUTTI_DEV_PATH", environment / "bin");
    prepend_to_variable(call.around, "PATH", environment / "bin");
  }
  if (found && found->ends_with('0'))
    TUTTI_TRY(provide_sdk(call.around, python));
  return python;
}

void use_dev_python(surroundings& around, const dev_python& python) {
  if (!python.sdk.empty())
    prepend_to_variable(around, "PYTHONPATH", python.sdk);
  around.variables = [others = around.variables, python](const std::string& name) {
    auto value = others(name);
    if (name == "TUTTI_PYTHON" && value.value_or("").empty())
      value = python.interpreter;
    return value;
  };
}

void export_variable(const char* name, const std::string& value) {
  // NOLINTBEGIN(concurrency-mt-unsafe): the only other thread waits for signals
  if (value.empty())
    ::unsetenv(name);
  else
    ::setenv(name, value.c_str(), 1);
  // NOLINTEND(concurrency-mt-unsafe)
}

} // namespace tutti::ctl
