#pragma once

#include "tools/ctl/api/server_link.hpp"

#include <string>
#include <utility>
#include <vector>

/// Dry runs and preconditions.
namespace tutti::ctl {

/// Query parameters such as `dry_run` and `plan_id`, with their values.
using plan_options = std::vector<std::pair<std::string, std::string>>;

/// The target with the options in its query.
std::string with_plan_options(std::string target, const plan_options& options);

/// Whether the response is that of a dry run.
bool is_plan(const json_value& response);

} // namespace tutti::ctl
