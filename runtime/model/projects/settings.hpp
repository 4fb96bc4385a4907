#pragma once

#include "runtime/model/projects/project.hpp"

#include <boost/json/fwd.hpp>

/// The JSON form of a project.
namespace tutti::model {

boost::json::object project_json(const project& stored);

/// Changes the settings that `changes` names. A null removes a setting.
result<project> with_project_settings(project stored, const boost::json::object& changes);

} // namespace tutti::model
