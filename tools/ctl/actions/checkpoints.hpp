#pragma once

#include "tools/ctl/invocation.hpp"

#include <string>

/// A file or a directory as the checkpoint of the step that runs this program.
namespace tutti::ctl {

struct checkpoint_job {
  std::string route;
  std::string step_uuid;
  std::string work_directory;
};

/// Fails outside a step.
result<checkpoint_job> checkpoint_job_of(const surroundings& around);

status save_path_checkpoint(const invocation& call, const checkpoint_job& job,
                            const std::string& path);

/// Does nothing if the step has no checkpoint.
status load_path_checkpoint(const invocation& call, const checkpoint_job& job,
                            const std::string& path);

} // namespace tutti::ctl
