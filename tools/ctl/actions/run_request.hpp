#pragma once

#include "tools/ctl/api/plans.hpp"
#include "tools/ctl/definition_file.hpp"
#include "tools/ctl/invocation.hpp"

/// Reads and checks the command line of `tutti run`, and decides where a file of a project runs.
namespace tutti::ctl {

/// What the command line asks for, checked before anything is started.
struct run_request {
  /// Empty for a workflow on the server.
  definition_set definitions;
  std::string workflow_id;
  std::string version;
  boost::json::object params;
  std::string data_folder;
  std::vector<plan_options> push_options; ///< empty, or one for each definition
  bool is_trial = false;
  bool is_personal = false; ///< the command has selected the personal environment
  bool is_deployed = false; ///< the file needs no push

  /// The workflow to run; null if it is on the server.
  const definition_file* file() const {
    return definitions.files.empty() ? nullptr : &definitions.files.back();
  }
};

result<run_request> read_run_request(const invocation& call);

/// Reads `-p` with the types of the workflow, and hints at names that it does not know.
status take_run_params(const invocation& call, run_request& request, const json_value& workflow);

/// Trying out a file must not replace a version that a trigger starts or that others rely on.
exit_code protect_production(invocation& call, run_request& request);

} // namespace tutti::ctl
