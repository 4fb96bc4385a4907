#pragma once

#include "tools/ctl/api/locate.hpp"
#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

/// Restarts an instance, or its step, as the flags of `tutti restart` say. If a newer version
/// exists than the one that runs, it says so on standard error. @pre `target` has the number of its
/// instance
result<json_value> send_restart(const invocation& call, const address& target);

/// Adds `--keep`, and the files that have changed since the end of a run in place.
void add_restart_review(const invocation& call, const address& target, boost::json::object& body);

/// Prints what a restart repeats without being asked for it, on standard error.
void print_restart_notes(const invocation& call, const json_value& restarted);

/// Says so on standard error if the answer to a restart names a version that is not the newest.
void tell_newer_version(const invocation& call, const json_value& restarted);

} // namespace tutti::ctl
