#pragma once

#include "runtime/engine/messages/deployment_pin.hpp"
#include "runtime/model/job_template.hpp"
#include "runtime/views/views.hpp"

#include <optional>
#include <string>

namespace tutti::http {

/// The workflows and templates of the deployment that a rollback or promotion applies again, as
/// they were stored. They have the names and values of production, like a file that was just read.
struct earlier_definitions {
  const engine::shard_reader* rows = nullptr;
  engine::deployment_pin deployment{};
  std::string environment{}; ///< `PROJECT@NAME` of that deployment; empty for production
  bool had_environment_values = false;
  bool is_promotion = false;

  /// Nothing if the workflow was deleted since.
  result<std::optional<model::workflow>> find_workflow(const std::string& plain_id) const;

  /// Removes from a result of `find_workflow` what applies only to its own target. `written` is
  /// the same workflow as it was read from its file, with linked templates.
  status detach(model::workflow& stored, const model::workflow& written) const;

  /// @param name `JOB_TYPE:VERSION`
  result<std::optional<model::job_template>> find_template(const std::string& name) const;
};

} // namespace tutti::http
