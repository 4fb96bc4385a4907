#pragma once

#include "tools/ctl/api/address.hpp"
#include "tools/ctl/invocation.hpp"

/// Actions on one instance of a workflow.
namespace tutti::ctl {

/// `ID RUN`, as a command line takes it.
std::string instance_words(const address& x);

/// The command to suggest after an error.
std::string next_after_instance_action(const error& why, const address& asked);

/// Reads `ID RUN [STEP]` from the arguments.
result<address> read_target(const invocation& call);

std::string instance_action_page(const json_value& answer, const look& how);

/// `stop` or `kill`, of an instance, a step or all runs.
exit_code end_instance(const invocation& call, std::string_view action);

/// For the response to a start or restart: `run_failed`, with a message, if the run strategy has
/// stopped the new run.
exit_code exit_code_of_start(const invocation& call, const json_value& response);

} // namespace tutti::ctl
