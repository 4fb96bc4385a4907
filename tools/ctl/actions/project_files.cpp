#include "tools/ctl/actions/project_files.hpp"

#include <algorithm>

namespace tutti::ctl {

namespace {

/// Follows `find_root` of the Python package.
std::filesystem::path python_project_root(std::filesystem::path directory) {
  std::error_code ignored;
  while (directory.has_relative_path() && exists(directory / "__init__.py", ignored))
    directory = directory.parent_path();
  for (const auto* marker : {"pyproject.toml", "tutti.yaml"})
    for (auto above = directory; above.has_relative_path(); above = above.parent_path()) {
      if (exists(above / marker, ignored))
        return above;
      if (exists(above / ".git", ignored))
        break;
    }
  return directory;
}

} // namespace

result<boost::json::array> project_files_of_run(const server_link& link,
                                                const std::string& run_target) {
  const auto response = TUTTI_TRY(link.get(run_target + "/project-files"));
  auto files = elements_of(response, "files");
  for (auto& file : files)
    if (auto* fields = file.if_object())
      (*fields)["kind"] = "project";
  return files;
}

std::filesystem::path project_download_root(const std::filesystem::path& directory,
                                            const boost::json::array& files) {
  std::error_code failure;
  const auto current = std::filesystem::current_path(failure);
  if (failure || !equivalent(directory, current, failure))
    return directory;
  const auto root = python_project_root(current);
  const std::string name = current.lexically_relative(root);
  const auto is_of_run = std::ranges::any_of(files, [&](const json_value& file) {
    return member(file, "kind") == "project"
           && (text_of(file, "start_directory") == name
               || text_of(file, "name").starts_with(name + "/"));
  });
  return is_of_run ? root.lexically_relative(current) : directory;
}

} // namespace tutti::ctl
