#pragma once

#include "tools/ctl/api/server_link.hpp"

#include <chrono>
#include <optional>
#include <string>

/// The requests of stored bulk actions.
namespace tutti::ctl {

inline constexpr std::string_view bulk_actions_route = "/api/v3/bulk-actions";

std::string bulk_action_route(std::string_view id);

/// The fields of a run that name it in a request.
boost::json::object bulk_run_entry(const json_value& run);

/// Adds a request ID, so that the request can be repeated. `query` is empty or starts with `?`.
result<json_value> post_bulk_action(const server_link& link, boost::json::object body,
                                    const std::string& query = {});

/// Waits on the server until the action has finished, or until `timeout` has passed. The
/// result has the items of all pages.
result<json_value> await_bulk_action(const server_link& link, json_value action,
                                     std::optional<std::chrono::milliseconds> timeout);

/// Appends the items of the later pages to the first page of an action.
result<json_value> with_all_bulk_items(const server_link& link, json_value action);

} // namespace tutti::ctl
