#pragma once

#include "runtime/engine/messages/uses.hpp"
#include "runtime/model/definition.hpp"
#include "runtime/model/job_template.hpp"

#include <vector>

/// The templates, workflows, signals, connections and secrets that a definition refers to.
namespace tutti::engine {

/// The literal names of triggers, steps, loop bodies and hooks, in the order of the definition.
std::vector<use> uses_of(const model::workflow& definition);

/// The templates that it inherits from, and its own connections.
std::vector<use> uses_of(const model::job_template_definition& definition);

/// The uses of one step, without those of its body. A name that only a run knows has the origin
/// `expression`, and is empty.
std::vector<use> uses_of_step(const model::step& step, const model::workflow& definition);

/// Whether a step's signal name needs a run to be evaluated.
bool is_computed_name(std::string_view name);

} // namespace tutti::engine
