#include "runtime/base/embedded_file.hpp"
#include "runtime/base/shell_word.hpp"
#include "runtime/model/projects/project.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

#include <filesystem>
#include <fstream>
#include <span>

namespace tutti {

/// The files of tools/ctl/project/starter. Each name ends in `.in`.
std::span<const embedded_file> starter_files();

} // namespace tutti

namespace tutti::ctl {

namespace {

using starter_project = std::map<std::filesystem::path, std::string>;

/// A new repository often has a README and a .gitignore already. Those are kept.
result<starter_project> plan_starter(const std::filesystem::path& directory,
                                     const std::string& name) {
  constexpr std::string_view placeholder = "@PROJECT@";
  starter_project planned;
  for (const auto& file : starter_files()) {
    const auto path = (directory / file.name).replace_extension();
    if (std::error_code unknown;
        std::filesystem::exists(std::filesystem::symlink_status(path, unknown))) {
      if (path.filename() == "README.md" || path.filename() == ".gitignore")
        continue;
      return error{ec::conflict, path.string() + " already exists, so nothing was created"};
    }
    auto& text = planned[path] = file.bytes;
    for (auto at = text.find(placeholder); at != std::string::npos; at = text.find(placeholder, at))
      text.replace(at, placeholder.size(), name);
  }
  return planned;
}

status write_starter(const starter_project& planned) {
  std::error_code why;
  for (const auto& [path, text] : planned)
    if (std::filesystem::create_directories(path.parent_path(), why); why)
      return bad_request("cannot create " + path.parent_path().string() + ": " + why.message());
  for (const auto& [path, text] : planned)
    if (!(std::ofstream{path, std::ios::binary} << text).flush())
      return bad_request("cannot write " + path.string());
  return unit{};
}

exit_code handle_init(const invocation& call) {
  const std::string directory = call.given.words.empty() ? "." : call.given.words.front();
  if (directory.empty())
    return report_usage(call, "DIR is empty");
  std::error_code unknown;
  const auto location = (std::filesystem::absolute(directory, unknown) / "").lexically_normal();
  const auto name = call.given.has("name") ? call.given.text("name")
                                           : location.parent_path().filename().string();
  if (const auto valid = model::check_project_name(name); !valid)
    return report_usage(call, valid.error().message + "; choose a name with --name");
  const auto planned = plan_starter(directory, name);
  if (const auto written = planned ? write_starter(*planned) : planned.error(); !written)
    return report(call, written.error());
  auto page = "created the project " + name + ":\n";
  boost::json::array created;
  for (const auto& [path, text] : *planned) {
    created.emplace_back(path.string());
    page.append("  ").append(one_line(path.string())).append("\n");
  }
  print(call, boost::json::object{{"project", name}, {"files", created}},
        page + "Next: tutti push " + printable(shell_operand(directory)) + "\n");
  return exit_code::ok;
}

} // namespace

command init_command() {
  return {
    .name = "init",
    .group = command_group::define,
    .summary = "create a project with example workflows, a test and a CI file",
    .arguments = {"[DIR]", 0, 1},
    .flags = {{"name", 0, "NAME", "the name of the project; default: that of DIR"}},
    .help
    = "  DIR is the current directory by default. No file is replaced, and nothing is pushed.\n",
    .examples = "  tutti init sales\n"
                "  tutti init --name sales\n",
    .run = handle_init,
  };
}

} // namespace tutti::ctl
