#pragma once

#include "actors/api/api.hpp"

/// The alert policy of a project is a list of hooks that each push adds to its workflow.
namespace tutti::http {

/// The policy of the latest deployment to production.
result<std::vector<model::step>> read_alert_policy(const api_deps& deps,
                                                   const std::string& project);

/// Replaces the hooks of an earlier policy, which a downloaded definition has.
void apply_alert_policy(const std::vector<model::step>& policy,
                        model::workflow_create_request& body);

/// A trial that sends a notice to the `on_failure` channels, once for each `key`. Nothing if the
/// policy has none. @pre `text` has no `$`
std::optional<engine::envelope> token_notice(const std::string& project,
                                             const std::vector<model::step>& policy,
                                             const std::string& text, const std::string& key);

} // namespace tutti::http
