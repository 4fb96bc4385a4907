#pragma once

#include "runtime/dsl/dsl.hpp"
#include "runtime/engine/rules/params/template_use.hpp"

#include <boost/json/fwd.hpp>

#include <string_view>
#include <vector>

namespace tutti::http {

/// `dsl::read_workflow`, and the checks of the strict format that need the engine's rules.
result<model::workflow_create_request> read_yaml_definition(std::string_view yaml,
                                                            const dsl::template_lookup& templates,
                                                            std::vector<dsl::mistake>* hints);

/// The same, where a job type that is no step type may name one of these templates.
result<model::workflow_create_request> read_yaml_with_templates(std::string_view yaml,
                                                                const engine::template_reader& find,
                                                                std::vector<dsl::mistake>& hints);

/// The same for a template that has jobs.
result<model::job_template_create_request> read_yaml_template(std::string_view yaml,
                                                              const engine::template_reader& find,
                                                              std::vector<dsl::mistake>& hints);

/// `dsl::expand_short_forms` with these templates.
status expand_json_definition(boost::json::value& request, const engine::template_reader& find,
                              std::vector<dsl::mistake>& hints);

/// `dsl::read_json_workflow` with these templates.
result<model::workflow_create_request>
read_json_definition(boost::json::value request, const engine::template_reader& find,
                     std::vector<dsl::mistake>& hints, error (*reword)(const error&) = nullptr);

/// Where the templates are not known: takes each type that is not built in for one.
std::optional<model::step_type> assume_template(std::string_view name, std::string_view version);

bool is_strict_yaml(std::string_view yaml);

} // namespace tutti::http
