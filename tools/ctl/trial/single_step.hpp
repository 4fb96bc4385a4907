#pragma once

#include "tools/ctl/definition_file.hpp"
#include "tools/ctl/invocation.hpp"

#include <boost/json/object.hpp>

#include <vector>

namespace tutti::ctl {

/// Reduces a workflow to the step of `--only`. The steps that it reads become stand-ins with their
/// outputs and files from the instance of `--from`, which also supplies the workflow's params.
status keep_single_step(const invocation& call, const server_link& link, model::workflow& workflow,
                        std::vector<code_bundle>& bundles, boost::json::object& run_params);

} // namespace tutti::ctl
