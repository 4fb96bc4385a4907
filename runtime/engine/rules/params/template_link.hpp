#pragma once

#include "runtime/engine/rules/params/template_use.hpp"
#include "runtime/params/evaluator.hpp"

/// Linking copies the jobs of a template into the step that calls it, so that all other rules see
/// ordinary steps. A push links a version. A new instance links again if a template has changed.
namespace tutti::engine {

struct surroundings;

struct link_context {
  template_reader find{};
  const params::expression_evaluator* language = nullptr; ///< may be null
  /// Whether the template of this name and version is deployed with the workflow. May be null.
  std::function<bool(const std::string&, const std::string&)> is_deployed_along{};
  /// Without a server, the call of an unknown template stays as it is.
  bool allows_missing = false;
  std::vector<std::string> restricted_step_types{};
  /// For linking again; a push validates the linked definition itself. 0: no limit.
  std::int64_t steps_max = 0;
};

/// Adds the defaults of a push that depend on a step's template in Maestro's form. Only a push may
/// do that, because a stored definition keeps its settings.
void add_defaults_beside_templates(model::workflow& definition, const template_reader& find);

void add_defaults_beside_templates(model::job_template_definition& definition,
                                   const template_reader& find);

/// Links all calls, whatever links they had. An error has each problem in its details.
status link_templates(model::workflow& definition, const link_context& context);

/// For `run_spec::relinked_calls`: the outermost calls whose templates have changed since the push.
/// A call that no longer fits, would need more permissions, or would take the workflow over
/// `steps_max` keeps its jobs and gets a `problem`.
result<std::vector<model::step>> relink_templates(const model::workflow& definition,
                                                  const link_context& context);

/// The same with the templates of the entity's shard.
result<std::vector<model::step>> relink_for_run(const model::workflow& definition,
                                                const surroundings& ctx);

/// Why the steps of a stored workflow do not work with these templates, of either form.
std::vector<std::string> template_problems(const model::workflow& user, const template_reader& find,
                                           const params::expression_evaluator* language,
                                           std::int64_t steps_max);

/// The problems that only the templates `after` a change have.
std::vector<std::string> broken_by(const model::workflow& user, const template_reader& before,
                                   const template_reader& after,
                                   const params::expression_evaluator* language,
                                   std::int64_t steps_max);

} // namespace tutti::engine
