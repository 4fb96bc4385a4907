#pragma once

#include "actors/api/api.hpp"
#include "runtime/engine/rules/params/template_use.hpp"

#include <string>
#include <vector>

namespace tutti::http {

/// The version that new runs use. Empty if there is no such workflow.
result<model::workflow> stored_definition(const api_deps& deps, const std::string& id);

result<bool> has_stored_source(const api_deps& deps, const std::string& signal);

/// A sentence for each consumer that needs the signal events of a producer as they are now.
struct consumer_findings {
  std::vector<std::string> broken{}; ///< the consumers of other owners
  /// Those of the producer's owner, whose new version may be the next file of the same push.
  std::vector<std::string> warnings{};
};

/// For a push outside a deployment, after which `producer` is the definition of its workflow and
/// `templates` are the templates.
result<consumer_findings> find_affected_consumers(const api_deps& deps, const request& req,
                                                  const model::workflow& producer,
                                                  const engine::template_reader& templates);

} // namespace tutti::http
