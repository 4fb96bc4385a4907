#pragma once

#include "tools/ctl/output/json_view.hpp"
#include "tools/ctl/output/text.hpp"

#include <string>
#include <vector>

/// The plans that dry runs return, as text.
namespace tutti::ctl {

/// Of an `ActionPlan`.
std::string action_plan_page(const json_value& plan, const look& how);

/// Of the field `changes`; empty if there are none.
std::string planned_changes_table(const json_value& plan, const look& how);

/// Of a `PushPlan`.
std::string push_plan_page(const json_value& plan, const look& how);

/// The last lines of a dry run, with the IDs of its plans.
std::string how_to_apply(const std::vector<json_value>& plans);

} // namespace tutti::ctl
