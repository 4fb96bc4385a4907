#pragma once

#include "tools/ctl/invocation.hpp"
#include "tools/ctl/project/enclosing_project.hpp"

namespace tutti::ctl {

/// Deploys the project to the caller's personal environment, and selects that in `call`. Reports
/// errors itself, and writes nothing to standard output.
exit_code deploy_personal_environment(invocation& call, const enclosing_project& project);

/// Whether the latest deployment to the selected environment has read the file of `project`.
result<bool> is_file_deployed(const invocation& call, const enclosing_project& project);

} // namespace tutti::ctl
