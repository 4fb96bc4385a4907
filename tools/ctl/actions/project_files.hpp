#pragma once

#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

/// The files that the Python steps of a run have written into their copy of the project, in the
/// form of the API's `…/files`, with the kind `project` and without a step.
result<boost::json::array> project_files_of_run(const server_link& link,
                                                const std::string& run_target);

} // namespace tutti::ctl
