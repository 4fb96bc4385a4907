#include "tools/ctl/dev/in_place.hpp"

#include "actors/executors/files/file_system.hpp"
#include "config/load/loader.hpp"
#include "runtime/base/shell_word.hpp"
#include "tools/ctl/dev/dev_python.hpp"
#include "tools/ctl/project/enclosing_project.hpp"

#include <sstream>

namespace tutti::ctl {

namespace {

/// The key `in_place` of the table `tool.tutti`. In a script's metadata, each line is a comment.
result<std::optional<bool>> in_place_in_toml(const std::filesystem::path& path) {
  const auto text = files::read_small_file(path, std::size_t{1} << 20U);
  std::istringstream lines{text ? *text : ""};
  const auto is_script = path.extension() == ".py";
  auto is_toml = !is_script;
  std::string table;
  for (std::string line; std::getline(lines, line);) {
    std::erase_if(line, [](char x) {
      return std::string_view{" \t\r\"'"}.find(x) != std::string_view::npos;
    });
    if (is_script && line.starts_with("#///"))
      is_toml = line == "#///script";
    if (!is_toml || line.empty())
      continue;
    line = line.substr(is_script ? 1 : 0);
    line = line.substr(0, line.find('#'));
    if (line.starts_with('['))
      table = line.substr(1, line.find(']') - 1) + ".";
    const auto entry = table + line;
    const auto key = entry.starts_with("tool.tutti") ? entry.find("in_place=") : std::string::npos;
    if (key == std::string::npos)
      continue;
    const auto value = entry.substr(entry.find('=', key) + 1);
    if (!value.starts_with("true") && !value.starts_with("false"))
      return bad_request(path.string() + ": in_place must be true or false");
    return std::optional{value.starts_with("true")};
  }
  return std::optional<bool>{};
}

struct in_place_setting {
  bool is_enabled = true;
  std::filesystem::path root{}; ///< the directory of the setting, or of the project; may be empty
};

result<in_place_setting> nearest_in_place_setting(const std::filesystem::path& file) {
  std::optional<bool> setting;
  if (file.extension() == ".py")
    setting = TUTTI_TRY(in_place_in_toml(file));
  auto above = file.parent_path();
  for (std::error_code unknown; !setting; above = above.parent_path()) {
    if (std::filesystem::exists(above / "pyproject.toml", unknown)) {
      setting = TUTTI_TRY(in_place_in_toml(above / "pyproject.toml"));
      break;
    }
    if (!above.has_relative_path() || std::filesystem::exists(above / ".git", unknown))
      break;
  }
  if (setting)
    return in_place_setting{*setting, above};
  const auto project = project_around(file);
  return project && *project
           ? in_place_setting{(*project)->settings.in_place, (*project)->directory}
           : in_place_setting{};
}

/// Fails if the server's other options, which the user sets as variables, rule out `in-place`.
status check_server_runs_in_place(const invocation& call) {
  const char* const words[] = {"tuttid", "--data=/", "--in-place=/"};
  // The start of the server reports options that are invalid in any case.
  if (config::load_node_options(2, words, call.around.variables))
    TUTTI_TRY(config::load_node_options(3, words, call.around.variables));
  return unit{};
}

} // namespace

status choose_in_place(const invocation& call, const std::filesystem::path& file,
                       const std::filesystem::path& directory) {
  if (call.given.has("in-place") && call.given.has("no-in-place"))
    return bad_request("--in-place and --no-in-place exclude each other");
  std::error_code unknown;
  const auto [is_enabled, root] = TUTTI_TRY(
    nearest_in_place_setting(std::filesystem::absolute(file, unknown).lexically_normal()));
  auto is_chosen = call.given.has("in-place") || (is_enabled && !call.given.has("no-in-place"));
  if (const auto ok = is_chosen ? check_server_runs_in_place(call) : unit{}; !ok) {
    if (call.given.has("in-place"))
      return ok;
    call.err() << "tutti: steps run in a copy of this directory, because the server has "
                  "authentication or other nodes\n";
    is_chosen = false;
  }
  // `tutti dev` serves its own directory, whichever project is around it.
  const auto uses_root = call.command_name == "run" && !root.empty()
                         && !directory.lexically_relative(root).native().starts_with("..");
  const auto chosen = std::filesystem::weakly_canonical(uses_root ? root : directory, unknown);
  export_variable(in_place_variable, is_chosen ? chosen.string() : "");
  return unit{};
}

std::string in_place_directory(const invocation& call) {
  return call.around.variables(in_place_variable).value_or("");
}

std::string local_server_command(const invocation& call, const std::string& data_directory) {
  const auto directory = in_place_directory(call);
  return "tuttid --data " + shell_word(data_directory)
         + (directory.empty() ? "" : " --in-place " + shell_word(directory));
}

status check_in_place_flags(const invocation& call) {
  const auto is_in_place = call.is_dev_server && !in_place_directory(call).empty();
  if (!call.given.has(is_in_place ? "no-in-place" : "in-place"))
    return unit{};
  if (call.is_dev_server)
    return bad_request(std::string{"'tutti dev' runs the steps of this directory "}
                       + (is_in_place ? "in place; stop it, or start it with --no-in-place"
                                      : "in a copy; stop it, or start it with --in-place"));
  return bad_request("--in-place is only for a server that tutti starts on this machine, but "
                     + call.server
                     + " is selected; remove the flag, or the selection of the server");
}

} // namespace tutti::ctl
