#pragma once

#include "runtime/base/error.hpp"
#include "runtime/model/definition.hpp"

#include <string>

/// Definitions as documents of the DSL, the way back of `dsl.hpp` (spec 01 §15).
namespace tutti::dsl {

/// A document that reads back as this very definition, in the plainest style that does.
/// `ec::bad_request` if there is none: the definition is over the limits of documents, or lacks
/// what every definition needs.
result<std::string> write_workflow(const model::workflow_create_request& x);

} // namespace tutti::dsl
