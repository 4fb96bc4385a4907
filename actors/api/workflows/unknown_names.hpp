#pragma once

#include "runtime/model/definition.hpp"
#include "runtime/params/evaluator.hpp"

#include <string>
#include <vector>

namespace tutti::http {

/// Names in texts and expressions of a definition that nothing in it gives a value to, a sentence
/// each, at most `limit`. Only hints: a start may bring params that the definition does not have.
/// Steps made of job templates are left out, since the template may bring params of its own.
std::vector<std::string> unknown_names(const model::workflow& definition,
                                       const params::expression_evaluator& language,
                                       std::size_t limit);

} // namespace tutti::http
