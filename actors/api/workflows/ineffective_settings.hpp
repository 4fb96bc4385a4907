#pragma once

#include "actors/api/api.hpp"

#include <string>
#include <vector>

/// Finds the settings with which a run would succeed without doing what its definition says.
namespace tutti::http {

/// The errors that only the strict format has. In Maestro's formats, they are hints.
std::vector<std::string> strict_setting_errors(const model::workflow_create_request& request);

/// Rejects a `run_as` that this server cannot apply, and a param that a template would not get.
/// The error's details have a sentence for each. @pre the calls of templates are linked
status check_settings_apply(const api_deps& deps, const model::workflow& definition);

} // namespace tutti::http
