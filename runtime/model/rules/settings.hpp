#pragma once

#include "runtime/model/definition.hpp"

#include <optional>
#include <string>
#include <vector>

namespace tutti::model {

bool is_teardown(const step& definition);

/// Whether the step still runs after a stop or a timeout of its run. A NoOp does not, because it
/// only marks where the steps of a Python `finally` start.
bool outlasts_stop(const step& definition);

/// The step's own trigger rule, or the default of a teardown.
std::optional<trigger_rule> rule_of(const step& definition);

/// Whether a step with this rule can start while upstream steps are running.
bool starts_early(std::optional<trigger_rule> rule);

/// Whether the step, or a step in its body, has one of the settings of `trigger_rule.hpp`.
bool has_rule_settings(const step& definition);

/// Why the settings of these steps, or of steps in their bodies, are invalid.
std::optional<std::string> rule_violation(const std::vector<step>& steps);

} // namespace tutti::model
