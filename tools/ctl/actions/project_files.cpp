#include "tools/ctl/actions/project_files.hpp"

#include "runtime/model/json.hpp"
#include "tools/ctl/api/address.hpp"
#include "tools/ctl/api/blobs.hpp"

#include <algorithm>
#include <map>
#include <sstream>

// sdk/python/src/tutti/_files/state.py describes the output `tutti_files`.
namespace tutti::ctl {

namespace {

constexpr std::int64_t file_changes_max_bytes = std::int64_t{64} << 20U;

std::string latest_files_state(const json_value& outputs) {
  std::string state;
  if (const auto* steps = outputs.if_object())
    for (const auto& step : *steps) {
      const auto output = text_of(step.value(), "tutti_files");
      if (output.find('|') != std::string::npos)
        state.clear();
      state += output;
    }
  return state;
}

std::string instance_blob_target(const json_value& blob) {
  return instance_path(text_of(blob, "workflow_id"), number_of(blob, "instance_id")) + "/blobs/"
         + client::percent_encode(text_of(blob, "sha256"));
}

/// Empty for an item that names no blob.
result<boost::json::object> read_file_changes(const server_link& link, const std::string& item) {
  const auto blob = model::parse_text(item.substr(item.find(' ') + 1));
  if (!blob || text_of(*blob, "sha256").empty())
    return boost::json::object{};
  std::ostringstream content;
  if (const auto size = number_of(*blob, "size"); size <= file_changes_max_bytes)
    TUTTI_TRY(
      download_blob(link, instance_blob_target(*blob), size, text_of(*blob, "sha256"), content));
  const auto changes = model::parse_text(content.str());
  if (!changes || !changes->is_object())
    return error{ec::corrupt, "the output tutti_files names no list of files; specify a STEP"};
  return changes->get_object();
}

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
  const auto response = TUTTI_TRY(link.get(run_target + "/outputs"));
  std::map<std::string, json_value> latest;
  std::istringstream items{latest_files_state(member(response, "outputs"))};
  for (std::string item; std::getline(items, item, ';');) {
    const auto changes = TUTTI_TRY(read_file_changes(link, item));
    for (const auto& change : changes)
      if (text_of(change.value(), "kind") != "read")
        latest[std::string{change.key()}] = change.value();
  }
  boost::json::array files;
  for (const auto& [name, change] : latest)
    if (const auto& blob = member(change, "blob"); blob.is_object())
      files.emplace_back(
        boost::json::object{{"name", name},
                            {"kind", "project"},
                            {"start_directory", text_of(change, "start_directory")},
                            {"size", number_of(blob, "size")},
                            {"sha256", text_of(blob, "sha256")},
                            {"url", instance_blob_target(blob)}});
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
