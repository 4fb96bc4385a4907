#include "tools/ctl/project/manifest.hpp"

#include "actors/http/utf8.hpp"
#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/project/git_state.hpp"

#include <algorithm>
#include <charconv>
#include <set>

// Builds the manifest, the one JSON document that deploys a project: the project file, each
// definition with its path, the sources as they were written, the ignored files and the Git commit.
// Bundles are only referred to by digest. `errors_by_file` does the reverse for a rejection, and
// maps the server's `PATH:LINE:COLUMN` back to local files.
namespace tutti::ctl {

namespace {

/// Removes a final `:NUMBER`. @returns 0 if there is none
std::size_t take_position(std::string_view& location) {
  const auto colon = location.rfind(':');
  const auto digits = location.substr(colon + 1);
  std::size_t number = 0;
  if (colon == std::string_view::npos
      || std::from_chars(digits.begin(), digits.end(), number).ptr != digits.end())
    return 0;
  location = location.substr(0, colon);
  return number;
}

std::set<std::string> environment_specific_paths(const local_project& project) {
  std::set<std::string> paths;
  for (const auto& file : project.files)
    if (file.is_environment_specific)
      paths.insert(std::filesystem::path{file.name}.lexically_relative(project.directory));
  return paths;
}

} // namespace

std::string manifest_of(const invocation& call, const local_project& project) {
  boost::json::array documents;
  boost::json::object sources;
  for (const auto& file : project.files) {
    const std::string path = std::filesystem::path{file.name}.lexically_relative(project.directory);
    boost::json::array pins;
    for (const auto& pin : file.pins)
      pins.push_back(
        boost::json::object{{"pointer", pin.pointer}, {"workflow_id", pin.workflow_id}});
    documents.push_back(boost::json::object{{"path", path},
                                            {"format", file.json ? "json" : "yaml"},
                                            {"text", file.text},
                                            {"pins", std::move(pins)}});
    if (sources.contains(path))
      continue;
    if (const auto source = file.traced ? python_source_of(call, file.name) : file.written;
        !source.empty())
      sources[path] = source;
  }
  boost::json::object manifest{{"project_file", project.project_file.text},
                               {"documents", std::move(documents)},
                               {"sources", std::move(sources)}};
  if (const auto paths = environment_specific_paths(project); !paths.empty())
    manifest["environment_specific"] = boost::json::array(paths.begin(), paths.end());
  auto& ignored = manifest["ignored"].emplace_array();
  for (const auto& path : project.ignored)
    if (http::is_utf8(path))
      ignored.emplace_back(path);
  if (const auto git = git_state_of(project.directory); !git)
    call.err() << "tutti: warning: the Git commit is unknown, because " << git.error().message
               << "\n";
  else if (!git->empty())
    manifest["git"] = *git;
  return boost::json::serialize(manifest);
}

file_errors errors_by_file(const local_project& project, const error& rejection) {
  constexpr std::string_view separator = ": error: ";
  file_errors errors;
  for (const auto& detail :
       rejection.details.empty() ? std::vector{rejection.message} : rejection.details) {
    const auto end = detail.find(separator);
    if (end == std::string::npos) {
      errors[project.directory].push_back(diagnostics_of({detail}).front());
      continue;
    }
    auto location = std::string_view{detail}.substr(0, end);
    const auto column = take_position(location);
    const auto line = take_position(location);
    errors[project.directory / location].push_back(
      {.line = line,
       .column = column,
       .path = {},
       .message = detail.substr(end + separator.size())});
  }
  return errors;
}

} // namespace tutti::ctl
