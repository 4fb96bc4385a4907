#pragma once

#include "actors/executors/process/sandbox_plan.hpp"
#include "runtime/base/error.hpp"

#include <string>

/// Prepares the private working directory of a job.
namespace tutti::files {

/// Copies an unpacked bundle as writable files. Files that are there already take precedence.
status copy_bundle(const std::string& bundle, const std::string& directory);

/// Gives all that is in the directory to the user of the sandbox, if that is another user.
status give_to_user(const std::string& directory, const worker::sandbox_plan& plan);

} // namespace tutti::files
