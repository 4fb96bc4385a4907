#pragma once

#include "tools/ctl/output/json_view.hpp"
#include "tools/ctl/output/text.hpp"

/// The response of `GET /api/v3/executors`, for people.
namespace tutti::ctl {

std::string executor_table(const json_value& response, const look& how);

/// Lines with the totals and the queue. Empty if no executor is connected and nothing waits.
std::string executor_summary(const json_value& response);

} // namespace tutti::ctl
