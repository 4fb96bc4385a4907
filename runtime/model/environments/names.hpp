#pragma once

#include "runtime/base/error.hpp"

#include <string>
#include <string_view>

/// The environment `sales@pr-42` stores its object `NAME` as `env--sales--pr-42.NAME`, whatever its
/// kind, and also if the project does not own `NAME`. The form is stored: never change it.
///
/// An `environment` argument is `PROJECT@NAME`, or empty for production.
namespace tutti::model {

inline constexpr std::string_view environment_marker = "env--";

/// Checks `PROJECT@NAME`.
status check_environment(std::string_view environment);

/// `production` or `prod`, in any case. As a selection, such a name means production unless an
/// environment has it: scripts set TUTTI_ENV to it before there were environments.
bool is_production_alias(std::string_view name);

/// What all stored names of the environment start with. Empty for production.
std::string environment_prefix(std::string_view environment);

/// The stored name. A name that is already in this environment is returned as it is. A name of
/// another environment is not, so no argument leads out of the environment.
std::string name_in_environment(std::string_view environment, std::string_view name);

/// The environment that a stored name belongs to; empty for production.
std::string environment_of(std::string_view stored_name);

/// The name that users write. It views the argument.
std::string_view plain_name(std::string_view stored_name);

/// The stored name of what `user`, which is a stored name, refers to as `name`.
std::string name_used_by(std::string_view user, std::string_view name);

/// The stored name of a permit tag. Those of connections and workflows follow their objects.
std::string tag_in_environment(std::string_view environment, std::string_view tag);

/// Whether the environment has its own workflow of this ID, if there is any. It runs other
/// workflows as trials.
bool deploys_workflow(std::string_view environment, std::string_view workflow_id);

} // namespace tutti::model
