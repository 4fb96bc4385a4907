#pragma once

#include "runtime/engine/rules/restart/rule.hpp"

#include <string>
#include <vector>

namespace tutti::engine {

/// Tells the user of the finished work that the restart repeats although it does not name it.
/// @pre the decision rejects no step
std::vector<std::string> restart_notes(const restart_difference& difference,
                                       const restart_decision& decision);

} // namespace tutti::engine
