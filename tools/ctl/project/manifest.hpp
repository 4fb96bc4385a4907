#pragma once

#include "tools/ctl/project/loading.hpp"

namespace tutti::ctl {

/// The JSON that deploys a project.
std::string manifest_of(const invocation& call, const local_project& project);

/// Assigns the details of an `invalid_deployment` error to the project's files.
file_errors errors_by_file(const local_project& project, const error& rejection);

} // namespace tutti::ctl
