#pragma once

#include "runtime/engine/messages/deployment.hpp"
#include "runtime/engine/rows/row_reader.hpp"
#include "runtime/engine/state/workflow.hpp"

#include <optional>
#include <string>

/// Workflows and job templates as of a deployment. Each deployment stores what it replaces, so the
/// state as of N is what the first later deployment has replaced, or else the present state.
namespace tutti::engine {

/// What `active`, `latest` and `default` mean. Stored.
struct named_versions {
  std::int64_t active = 0;
  std::int64_t latest = 0;

  std::int64_t by_default() const { return active != 0 ? active : latest; }

  template <class Self = named_versions>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "active", &Self::active), field(2, "latest", &Self::latest));
  }
};

/// The key of a target's `publish_deployment`, which is also the prefix of its replaced templates.
/// A *target* is a project's production or one of its environments.
std::string publication_key(std::string_view target);
/// The key of what the row at `template_key` held before the deployment `by`. The value is empty if
/// there was no such row.
std::string replaced_template_key(const deployment_pin& by, std::string_view template_key);
/// The key of the workflow's `named_versions` before the deployment `by`.
std::string replaced_versions_key(std::string_view workflow_id, const deployment_pin& by);
/// The key of the `deployment_pin` of the last deployment that included this version.
std::string last_deployment_key(std::string_view workflow_id, std::string_view target,
                                std::int64_t version);

/// The latest deployment of a target, as this shard knows it. Its number is 0 if there is none.
result<publish_deployment> read_publication(const row_reader& reader, std::string_view target);

/// Whether workflows may still lack their versions of this deployment.
result<bool> is_incomplete(const row_reader& reader, const deployment_pin& pin);

/// Empty unless a deployment has written the workflow.
std::string deployment_target_of(const workflow_state& state);

/// The deployment of a new run of `version`. `caller` is that of its parent.
result<std::optional<deployment_pin>>
deployment_of_run(const row_reader& reader, const workflow_state& state, std::int64_t version,
                  const std::optional<deployment_pin>& caller = {});

result<named_versions> versions_as_of(const row_reader& reader, const workflow_state& state,
                                      const std::optional<deployment_pin>& pin);

/// The version that the workflow's file had in that deployment. 0 if it had none, or if the
/// workflow was deleted since.
result<std::int64_t> deployed_version_as_of(const row_reader& reader, const workflow_state& state,
                                            const deployment_pin& pin);

result<std::optional<std::string>> template_row_as_of(const row_reader& reader,
                                                      const std::string& template_key,
                                                      const std::optional<deployment_pin>& pin);

/// Whether a step may look up a subworkflow or a job template.
bool depends_on_deployment(const model::workflow& definition);

} // namespace tutti::engine
