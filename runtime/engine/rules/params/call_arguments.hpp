#pragma once

#include "runtime/engine/messages/uses.hpp"
#include "runtime/model/definition.hpp"
#include "runtime/params/evaluator.hpp"

#include <string>
#include <vector>

/// Arguments of subworkflows. As in Maestro, a callee can read an argument without declaring it.
namespace tutti::engine {

/// Whether a step or a param of the workflow refers to the name.
bool reads_param(const model::workflow& definition, const std::string& name);

/// The arguments that the callee checks: the params of a strict call, except those that its other
/// params read.
std::vector<std::string> call_argument_names(const model::step& call);

/// Rejects an argument that the callee neither declares nor reads.
status check_call_argument_names(const model::workflow& callee,
                                 const std::vector<std::string>& arguments);

/// Why `calls` of `caller` work with the callee `before` a change, and not `after` it.
std::vector<std::string> broken_calls(const model::workflow& caller, const std::vector<use>& calls,
                                      const model::workflow& before, const model::workflow& after,
                                      const params::expression_evaluator* language);

} // namespace tutti::engine
