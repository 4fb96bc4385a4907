#pragma once

#include "tools/ctl/invocation.hpp"

#include <filesystem>

namespace tutti::ctl {

/// The files that the Python steps of a run have written into their copy of the project, in the
/// form of the API's `…/files`, with the kind `project` and without a step.
result<boost::json::array> project_files_of_run(const server_link& link,
                                                const std::string& run_target);

/// Where a download to `directory` saves those files. If that is the current directory, and the run
/// has started or written in that subdirectory of the project, it is the project's root.
std::filesystem::path project_download_root(const std::filesystem::path& directory,
                                            const boost::json::array& files);

} // namespace tutti::ctl
