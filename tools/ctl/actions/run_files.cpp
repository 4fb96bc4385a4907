#include "tools/ctl/actions/run_files.hpp"

#include "tools/ctl/actions/project_files.hpp"
#include "tools/ctl/api/blobs.hpp"
#include "tools/ctl/api/start_run.hpp"
#include "tools/ctl/api/template_calls.hpp"

#include <algorithm>
#include <cerrno>
#include <fstream>

// Lists and downloads the files of a run. Their names come from steps, so a name that would lead
// outside the target directory is rejected. Each file is written under a temporary name, verified
// against its digest, and then renamed, so an interrupted download leaves no partial file and
// destroys no existing one.
namespace tutti::ctl {

namespace {

bool stays_inside(const std::filesystem::path& relative) {
  return relative.is_relative() && relative.has_filename()
         && relative.native().find('\0') == std::string::npos
         && std::none_of(relative.begin(), relative.end(),
                         [](const auto& part) { return part == ".." || part == "."; });
}

/// Where a file is saved. An attachment with the name of an output goes into `attachments/`.
std::filesystem::path relative_path_of(const json_value& file, const boost::json::array& files,
                                       bool by_step) {
  const auto is_output_of_that_name = [&](const json_value& other) {
    return member(other, "kind") == "output" && member(other, "name") == member(file, "name")
           && member(other, "step_id") == member(file, "step_id");
  };
  std::filesystem::path path = by_step ? text_of(file, "step_id") : "";
  if (member(file, "kind") != "output" && member(file, "kind") != "project"
      && std::any_of(files.begin(), files.end(), is_output_of_that_name))
    path /= "attachments";
  return path / text_of(file, "name");
}

status save_run_file(const invocation& call, const server_link& link, const json_value& file,
                     const std::filesystem::path& path) {
  std::error_code why;
  std::filesystem::create_directories(path.parent_path(), why);
  if (why)
    return bad_request(why.message());
  const auto partial = path.parent_path() / (".tutti-" + new_uuid());
  const auto remove_partial = [partial] {
    std::error_code ignored;
    std::filesystem::remove(partial, ignored);
  };
  std::ofstream out{partial, std::ios::binary};
  if (!out)
    return bad_request(std::generic_category().message(errno));
  const auto previous = call.around.interrupts.add(remove_partial);
  auto written = write_run_file(link, file, out);
  out.close();
  if (written && !out)
    written = error{ec::io, "cannot write: " + std::generic_category().message(errno)};
  if (written)
    std::filesystem::rename(partial, path, why);
  remove_partial();
  call.around.interrupts.set(previous);
  return why ? bad_request(why.message()) : written;
}

} // namespace

result<json_value> list_run_files(const invocation& call, const server_link& link,
                                  const std::string& run_target) {
  const auto response = TUTTI_TRY(link.get(run_target + "/files"));
  auto files = elements_of(response, "files");
  // This list needs the blob store, whose outage must not hide the other files.
  if (const auto project = project_files_of_run(link, run_target))
    files.insert(files.end(), project->begin(), project->end());
  else
    call.err() << "warning: cannot list the files of the run's project copy: "
               << one_line(project.error().message) << "\n";
  return json_value(boost::json::object{{"files", std::move(files)}});
}

// NOLINTNEXTLINE(misc-no-recursion): the nesting of calls is limited
status add_files_of_calls(const server_link& link, const std::string& run,
                          const std::string& step_id, const std::string& prefix,
                          boost::json::array& files) {
  const auto calls = TUTTI_TRY(find_template_calls(link, run, step_id));
  for (const auto& [id, jobs] : calls) {
    const auto path = prefix + id + "/";
    const auto response = TUTTI_TRY(link.get(jobs.path() + "/files"));
    for (const auto& file : elements_of(response, "files"))
      files.emplace_back(file).at("step_id") = path + text_of(file, "step_id");
    TUTTI_TRY(add_files_of_calls(link, jobs.path(), "", path, files));
  }
  return unit{};
}

status write_run_file(const server_link& link, const json_value& file, std::ostream& out) {
  return download_blob(link, text_of(file, "url"), number_of(file, "size"), text_of(file, "sha256"),
                       out);
}

status save_run_files(const invocation& call, const server_link& link, boost::json::array& files,
                      const std::filesystem::path& directory, bool by_step) {
  const auto project_root = project_download_root(directory, files);
  for (auto& file : files) {
    if (text_of(file, "url").empty())
      continue;
    const auto relative = relative_path_of(file, files, by_step);
    if (!stays_inside(relative))
      return error{ec::corrupt,
                   "cannot save '" + relative.string() + "': the path leads outside the directory"};
    const auto path = (member(file, "kind") == "project" ? project_root : directory) / relative;
    if (const auto saved = save_run_file(call, link, file, path); !saved) {
      auto why = saved.error();
      why.message = "cannot save '" + path.string() + "': " + why.message;
      return why;
    }
    file.as_object()["path"] = path.string();
  }
  return unit{};
}

exit_code download_run_files(const invocation& call, const server_link& link, const run_name& run,
                             const std::string& directory) {
  const auto response = list_run_files(call, link, run.path());
  if (!response)
    return report(call, response.error());
  auto files = elements_of(*response, "files");
  if (const auto added = add_files_of_calls(link, run.path(), "", "", files); !added)
    return report(call, added.error());
  if (const auto saved = save_run_files(call, link, files, directory, true); !saved)
    return report(call, saved.error());
  const auto count = std::count_if(files.begin(), files.end(), [](const json_value& file) {
    return !member(file, "path").is_null();
  });
  call.err() << "tutti: saved " << counted(count, "file") << " in " << one_line(directory) << "\n";
  return exit_code::ok;
}

} // namespace tutti::ctl
