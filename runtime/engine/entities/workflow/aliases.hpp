#pragma once

#include "runtime/engine/messages/outcome.hpp"
#include "runtime/engine/state/workflow.hpp"

/// A workflow keeps its first ID in all rows. The IDs that renames give it are aliases.
namespace tutti::engine {

/// The IDs in `renamed_to` and `renamed_from` that are neither the stored ID nor `known`.
std::vector<std::string> new_aliases(const std::vector<std::string>& known,
                                     const model::workflow& definition);

/// Passes on the start of a subworkflow if the receiver is not what the ID means to the caller. A
/// step cannot know that about a computed ID. Nothing if the receiver decides on the start itself.
std::optional<envelope> forwarded_call(const workflow_state& receiver, const start_run& request);

} // namespace tutti::engine
