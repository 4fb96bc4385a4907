#pragma once

#include "actors/api/api.hpp"
#include "runtime/engine/state/deployment.hpp"

#include <boost/json/object.hpp>

#include <optional>
#include <string>

/// All of a deployment that comes before its commit point.
namespace tutti::http {

struct deployment_options {
  engine::deployment_target target{};
  engine::deployment_action action = engine::deployment_action::deploy;
  bool is_dry_run = false;
  bool prunes = false;
  bool allows_breaking = false;
  engine::queue_action queued = engine::queue_action::keep;
  std::optional<std::int64_t> expected_number{};
  std::string from_environment{};
  std::int64_t from_number = 0; ///< 0: the default
  std::string commit{};
  boost::json::object environment_settings;
};

struct prepared_deployment {
  boost::json::object response;
  /// Absent if the response is final. Otherwise its blobs are stored.
  std::optional<engine::deployment> planned;
};

/// Blocks. @pre `base` had finished before the present read session began
result<prepared_deployment> prepare_deployment(const api_deps& deps, const request& req,
                                               const deployment_options& options,
                                               const engine::deployment& base);

} // namespace tutti::http
