#pragma once

#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

#include <string>

/// The command line for the calls of dynamic workflows.
namespace tutti::ctl {

/// Whether the arguments end in the name of a call, such as `load#17`.
bool names_call(const command& target, const arguments& args);

/// Runs the command on the step of that call. @pre `names_call`
exit_code act_on_call(const command& target, invocation call);

/// A table for each dynamic step of the instance, which is a response of the API.
std::string call_tables(const invocation& call, const json_value& instance);

} // namespace tutti::ctl
