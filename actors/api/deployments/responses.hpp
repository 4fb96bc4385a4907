#pragma once

#include "actors/api/deployments/manifest.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include <string>
#include <vector>

/// The JSON forms of deployments and their changes.
namespace tutti::http {

struct object_difference {
  boost::json::array changes; ///< each a `PlannedChange`
  std::vector<std::string> triggers_before;
  std::vector<std::string> triggers_after;
};

/// For all kinds but workflows. It has no value that may be a credential, as plans go to CI logs.
object_difference difference_of_settings(const engine::project_object& object);

/// False for a leftover that a user has deleted.
bool is_reported(const manifest_document& document);

boost::json::object object_json(const manifest_document& document);
boost::json::object change_json(const manifest_document& document,
                                const object_difference& difference,
                                const std::vector<std::string>& warnings);

ordered_map<std::int64_t> count_actions(const deployment_manifest& manifest);
boost::json::object action_counts_json(const ordered_map<std::int64_t>& counts);

boost::json::object target_json(const engine::deployment_target& target);
boost::json::object deployment_json(const std::string& project, const engine::deployment& entry);

} // namespace tutti::http
