#pragma once

#include "tools/ctl/api/locate.hpp"
#include "tools/ctl/invocation.hpp"

#include <filesystem>

/// Downloads of the files that steps have stored. A `file` is an element of the API's `…/files`.
namespace tutti::ctl {

/// Those of the steps, and those of the run's copy of its project.
result<json_value> list_run_files(const invocation& call, const server_link& link,
                                  const std::string& run_target);

/// Appends the files of the steps inside the run's template calls, or only inside the call
/// `step_id`. Their `step_id` becomes a path that starts with `prefix`.
status add_files_of_calls(const server_link& link, const std::string& run,
                          const std::string& step_id, const std::string& prefix,
                          boost::json::array& files);

status write_run_file(const server_link& link, const json_value& file, std::ostream& out);

/// Saves the files, except links, as `DIRECTORY/NAME`, or with `by_step` as `DIRECTORY/STEP/NAME`.
/// Adds the field `path` to each. A file appears only when it is complete.
status save_run_files(const invocation& call, const server_link& link, boost::json::array& files,
                      const std::filesystem::path& directory, bool by_step);

/// Saves all files of a run, and says so on standard error.
exit_code download_run_files(const invocation& call, const server_link& link, const run_name& run,
                             const std::string& directory);

} // namespace tutti::ctl
