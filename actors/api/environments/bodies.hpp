#pragma once

#include "actors/api/api_parts.hpp"
#include "runtime/model/environments/definitions.hpp"

/// Puts what a request pushes or starts into the selected environment. If none is selected, a
/// definition whose name has the prefix of an environment goes into that one.
namespace tutti::http {

/// Only a trial may be of a workflow outside the project.
status place_pushed(const api_deps& deps, const request& req,
                    model::workflow_create_request& definition, bool is_trial);
status place_pushed(const api_deps& deps, const request& req,
                    model::job_template_definition& definition);
status place_pushed(const api_deps& deps, const request& req, model::connection& definition);
status place_pushed(const api_deps& deps, const request& req, model::source& definition);

/// For the push of a trial. Creates or renews that environment, if the project has personal trials.
status select_personal_environment(const api_deps& deps, request& req,
                                   const std::string& workflow_id);

/// For the signals of a start on behalf of a trigger.
void place_initiator(const request& req, model::initiator& initiator);

/// Turns the start of a workflow outside the project into a trial in the environment.
void confine_start(const request& req, const std::string& workflow_id, engine::start_run& start);

/// Reads the environment's own template, or else the shared one. It refers to `deps`.
engine::template_reader templates_in_environment(const api_deps& deps,
                                                 const std::string& environment);

} // namespace tutti::http
