#pragma once

#include "runtime/dsl/dsl.hpp"

#include <string>

namespace tutti::dsl::conversion {

/// Spells out what Maestro's format implies, where the strict format reads the same words in
/// another way. `yaml` already has the keys of the strict format. What this misses fails the
/// comparison of the two definitions.
std::string with_maestros_meanings(const std::string& yaml, const template_lookup& find_template);

} // namespace tutti::dsl::conversion
