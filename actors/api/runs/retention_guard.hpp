#pragma once

#include "actors/api/api.hpp"
#include "actors/http/message.hpp"

#include <boost/json/object.hpp>

#include <optional>
#include <string>

/// The permission check and the response fields for a request that sets `retention`.
namespace tutti::http {

/// Shortening the retention removes runs, so it takes `admin` on the workflow, as a deletion does.
status check_retention_rights(const api_deps& deps, const request& request,
                              const std::string& workflow_id,
                              const std::optional<model::properties>& properties);

/// The warning that setting these properties would give; empty if it gives none.
result<std::string> preview_retention_warning(const api_deps& deps, const std::string& workflow_id,
                                              const std::optional<model::properties>& properties);

/// Adds `retention_change` and an entry of `warnings` to a response.
void add_retention_change(boost::json::object& response,
                          const std::optional<engine::retention_change>& change,
                          engine::time_ms now);

result<bool> shortens_retention(const api_deps& deps, const std::string& workflow_id,
                                const model::retention& next);

} // namespace tutti::http
