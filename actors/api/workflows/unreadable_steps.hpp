#pragma once

#include "runtime/model/definition.hpp"

#include <string>
#include <vector>

namespace tutti::http {

/// References to steps that need not have completed when they are read: a sentence with the remedy
/// for each, at most `limit`. Only hints, because such a step may happen to finish first.
std::vector<std::string> unreadable_steps(const model::workflow& definition, std::size_t limit);

} // namespace tutti::http
