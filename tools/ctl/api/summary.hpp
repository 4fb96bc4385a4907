#pragma once

#include "tools/ctl/api/locate.hpp"

#include <string>

namespace tutti::ctl {

/// The server's summary of a run, or of the node at `path`, such as `each[x=a]/load` or `fit#3`.
/// Null if it cannot be read. A command then prints what it has.
json_value summary_or_null(const server_link& link, const run_name& run,
                           const std::string& path = {});

/// The run that a summary or a failure names.
run_name run_of_node(const json_value& node);

} // namespace tutti::ctl
