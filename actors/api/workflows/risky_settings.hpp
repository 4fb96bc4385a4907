#pragma once

#include "runtime/model/definition.hpp"

#include <optional>
#include <string>
#include <vector>

/// Hints at settings that are valid, but lose data or hide failures if they are misunderstood.
namespace tutti::http {

/// Ages of `retention` that have no unit.
std::vector<std::string> unitless_age_hints(const std::optional<model::properties>& properties);

/// These, shell scripts that continue after a failed command, jitter that changes dates, settings
/// that a limit overrides, and with `checks_schedules` triggers that never fire.
std::vector<std::string> risky_setting_hints(const model::workflow_create_request& request,
                                             bool checks_schedules = true);

/// A loop that succeeds although it leaves iterations out after a failure.
void add_abandoned_iterations_hint(const model::step& step, std::vector<std::string>& out);

} // namespace tutti::http
