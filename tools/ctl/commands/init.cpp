#include "runtime/base/embedded_file.hpp"
#include "runtime/base/shell_word.hpp"
#include "runtime/dsl/project_file.hpp"
#include "runtime/model/projects/project.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/definition_file.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/project/directory_scan.hpp"

#include <fmt/core.h>
#include <strings.h>

#include <filesystem>
#include <fstream>
#include <span>

// `tutti init`: creates a project from the starter files that are compiled into the program. It
// never replaces a file. If one of the examples would collide with an existing file, only the
// project file is written.
namespace tutti {

/// The files of tools/ctl/project/starter. Each name ends in `.in`.
std::span<const embedded_file> starter_files();

} // namespace tutti

namespace tutti::ctl {

namespace {

using starter_project = std::map<std::filesystem::path, std::string>;

/// Finds `Readme.md` too. With both spellings, a checkout on macOS or Windows would lose one.
bool exists_in_any_case(const std::filesystem::path& path) {
  std::error_code failure;
  for (std::filesystem::directory_iterator entry{path.parent_path(), failure}, end;
       !failure && entry != end; entry.increment(failure))
    if (::strcasecmp(entry->path().filename().c_str(), path.filename().c_str()) == 0)
      return true;
  return false;
}

/// A new repository often has a README and a .gitignore already. Those are kept. With any other of
/// the files, the examples would not work, so the repository gets only a project file.
starter_project plan_starter(const std::filesystem::path& directory, const std::string& name) {
  constexpr std::string_view placeholder = "@PROJECT@";
  starter_project planned;
  for (const auto& file : starter_files()) {
    const auto path = (directory / file.name).replace_extension();
    if (path.filename() == "README.md" && exists_in_any_case(path))
      continue;
    if (std::error_code unknown;
        std::filesystem::exists(std::filesystem::symlink_status(path, unknown))) {
      if (path.filename() == ".gitignore")
        continue;
      return {{directory / dsl::project_file_name, "project:\n  name: \"" + name + "\"\n"}};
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

/// The files that the new project will deploy besides the examples. Call it before writing those.
/// DAGs are left out, because they get the prefix of the project automatically.
std::vector<std::string> existing_definitions(const std::filesystem::path& directory,
                                              const starter_project& planned) {
  const auto settings = dsl::read_project_file(planned.at(directory / dsl::project_file_name));
  const auto found = settings ? scan_directory(directory, *settings) : settings.error();
  if (!found)
    return {};
  auto names = found->python_files;
  for (const auto& document : found->documents)
    names.push_back(std::filesystem::path{document.name}.lexically_relative(directory));
  return names;
}

/// A single file runs under any ID, so the first deployment would otherwise be the first to say so.
void print_naming_rule(const invocation& call, const std::string& project,
                       const std::vector<std::string>& files) {
  if (files.empty())
    return;
  const auto others = files.size() > 1 ? fmt::format(" and {} more", files.size() - 1) : "";
  call.err() << fmt::format(
    "tutti: note: the project includes {0}{1}, and 'tutti push .' rejects names outside the "
    "project. Start each workflow ID with \"{2}.\", as in @tutti.workflow(id=\"{2}.daily\"), and "
    "each connection name with \"{2}/\". To leave a file out, list it under exclude in "
    "tutti.yaml\n",
    one_line(files.front()), others, project);
}

exit_code handle_init(const invocation& call) {
  const std::string directory = call.given.words.empty() ? "." : call.given.words.front();
  if (directory.empty())
    return report_usage(call, "DIR is empty");
  std::error_code unknown;
  if (const auto path = std::filesystem::path{directory} / dsl::project_file_name;
      std::filesystem::exists(std::filesystem::symlink_status(path, unknown)))
    return report(call, {ec::conflict, path.string() + " already exists, so nothing was created"});
  const auto location = (std::filesystem::absolute(directory, unknown) / "").lexically_normal();
  const auto name = call.given.has("name") ? call.given.text("name")
                                           : location.parent_path().filename().string();
  if (const auto valid = model::check_project_name(name); !valid)
    return report_usage(call, valid.error().message + "; choose a name with --name");
  const auto planned = plan_starter(directory, name);
  const auto existing = existing_definitions(directory, planned);
  if (const auto written = write_starter(planned); !written)
    return report(call, written.error());
  print_naming_rule(call, name, existing);
  auto page = "created the project " + name + ":\n";
  boost::json::array created;
  for (const auto& [path, text] : planned) {
    created.emplace_back(path.string());
    page.append("  ").append(one_line(path.string())).append("\n");
  }
  print(call, boost::json::object{{"project", name}, {"files", created}},
        page + "Next: "
          + (directory == "." ? "" : "cd " + printable(shell_operand(directory)) + " && ")
          + "tutti dev\n");
  return exit_code::ok;
}

} // namespace

command init_command() {
  return {
    .name = "init",
    .summary = "create a project with example workflows, a test and a CI file",
    .arguments = {"[DIR]", 0, 1},
    .flags = {{"name", 0, "NAME", "the name of the project; default: that of DIR"}},
    .help
    = "  DIR is the current directory by default. No file is replaced, and nothing is pushed.\n"
      "  A repository that has one of the example files gets only tutti.yaml.\n",
    .examples = "  tutti init sales\n"
                "  tutti init --name sales\n",
    .run = handle_init,
  };
}

} // namespace tutti::ctl
