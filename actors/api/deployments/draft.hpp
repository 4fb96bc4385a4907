#pragma once

#include "actors/api/deployments/consequence.hpp"
#include "actors/api/deployments/earlier_definitions.hpp"
#include "actors/api/deployments/manifest.hpp"
#include "actors/api/deployments/memory_budget.hpp"
#include "runtime/dsl/project_file.hpp"
#include "runtime/model/projects/project.hpp"
#include "runtime/model/validate.hpp"
#include "runtime/params/evaluator.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace tutti::http {

/// A deployment while it is checked. `objects[i]` belongs to `manifest.documents[i]`.
struct deployment_draft {
  engine::deployment_target target{};
  model::project environment{}; ///< has no base for production
  model::limits limits{};
  engine::template_reader stored_templates{}; ///< null without a server
  const params::expression_evaluator* language = &params::basic_evaluator();
  const engine::shard_reader* rows = nullptr; ///< null without a server
  deployment_manifest manifest{};
  /// For a rollback or promotion, unless its deployment is so old that it has left no history.
  std::optional<earlier_definitions> earlier{};
  dsl::project_file project_file{};
  std::vector<engine::project_object> objects{};
  std::map<std::string, std::size_t> templates{}; ///< indexes of objects, by stored name
  /// The errors of all files, or the first error that is no file's fault.
  std::optional<error> failure{};
  std::size_t memory_max = deployment_memory_max(); ///< in bytes
  std::size_t memory = 0;
  bool is_stored = false; ///< a rollback or a promotion, which reads the files of a deployment
  bool is_rollback = false;
  bool is_editor = true; ///< false for the dry run of a caller who may only view the target
  std::vector<std::string> warnings{}; ///< those that belong to no changed object
  std::vector<deployment_consequence> consequences{};
  std::map<consequence_kind, std::ptrdiff_t> consequence_counts{}; ///< also of those not listed

  /// Over the budget, rejects the object and returns false.
  bool charge_memory(std::size_t index, std::size_t bytes);

  /// Records a consequence of an object, and its warning.
  void report(std::size_t index, deployment_consequence found);

  std::string stored_name(std::string_view plain_name) const;

  /// The templates as they will be after the deployment.
  engine::template_reader template_reader() const;

  /// Records an error, and leaves the object out of further checks.
  void reject(std::size_t index, const error& cause);
  void reject(std::string_view path, const error& cause);
};

} // namespace tutti::http
