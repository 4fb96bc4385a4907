#pragma once

#include "runtime/model/projects/project.hpp"

#include <boost/json/object.hpp>

/// The JSON form of an environment.
namespace tutti::engine {

inline constexpr std::size_t environments_per_project_max = 200;

/// Applies `ttl`, `triggers` and `params`, and starts the lifetime again. What is absent stays as
/// it is, and null removes a param.
status apply_environment_settings(model::project& environment, const boost::json::object& settings,
                                  std::int64_t now);

boost::json::object environment_record_json(const model::project& environment);

} // namespace tutti::engine
