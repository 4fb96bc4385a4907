#pragma once

#include "runtime/model/blob.hpp"
#include "runtime/model/job_template.hpp"

/// Templates that have jobs, and the steps that call them.
namespace tutti::model {

inline bool calls_template(const step& definition) {
  return definition.job_template.has_value();
}

/// A call as a client writes it: a plain step of the type `template`.
bool is_unlinked_call(const step& definition);

/// Turns a linked call back into that form.
void unlink_call(step& call);

struct output_source {
  std::string step_id{};
  std::string param{};
};

/// Reads `${PARAM@STEP}`.
std::optional<output_source> parse_output_source(std::string_view reference);

/// The params and jobs of a template as a workflow, for the rules that both share.
workflow as_workflow(const job_template_definition& definition);

/// The project, or its environment's project, that owns the template; empty for a user.
std::string project_of_template(const job_template& stored);

/// Holds the bundles of templates that are pushed outside a deployment. The name is reserved.
inline constexpr std::string_view shared_template_project = "maestro_templates";

/// The bundles that the jobs of a template name.
std::vector<std::string> bundles_of_template(const job_template_definition& definition);

} // namespace tutti::model
