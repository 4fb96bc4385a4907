#pragma once

#include "tools/ctl/definition_file.hpp"
#include "tools/ctl/invocation.hpp"

#include <boost/json/object.hpp>

/// `tutti run --trial` and `--only`. A trial runs as a workflow of its own, so that it shares no
/// version, queue or history with the real one.
namespace tutti::ctl {

/// Replaces the definitions with their trials. With `--only`, adds the date of the earlier run to
/// `run_params`.
status make_trial(const invocation& call, const server_link& link, definition_set& definitions,
                  boost::json::object& run_params);

} // namespace tutti::ctl
