#pragma once

#include "runtime/engine/machine/slice_budget.hpp"
#include "runtime/engine/messages/outcome.hpp"

#include <string>

/// The steps whose wait an event has satisfied. They are stored as long as the event.
namespace tutti::engine {

namespace rows {

/// A string that starts with the workflow ID follows. The value is the `entity_id` of the step,
/// with the run that has its loops.
std::string unblocked_prefix(std::string_view signal, std::int64_t seq_id);

} // namespace rows

/// An old event can satisfy any number of later runs, so at most 100 are kept for each step.
void record_unblocked(const std::string& signal, std::int64_t seq_id, const watch_signal& listener,
                      outcome& out);

/// Returns whether all rows of the event are erased within the budget.
result<bool> erase_unblocked(const std::string& signal, std::int64_t seq_id, slice_budget& budget,
                             const surroundings& ctx, outcome& out);

} // namespace tutti::engine
