#pragma once

#include "runtime/engine/state/step.hpp"

#include <string>
#include <vector>

/// The lists of a foreach of which each part gets only the items of its own iterations.
namespace tutti::engine {

/// Their names: all stored lists, and the long ones in the step's params.
std::vector<std::string> find_long_lists(const step_memory& memory);

/// The `loop_spec::loop_values`, in which each of `long_lists` is the range of its positions.
result<model::value_map> shared_loop_values(const step_memory& memory,
                                            const std::vector<std::string>& long_lists);

/// The request for the iterations `first..last` of one chunk, with their items. If those are large,
/// it has fewer iterations, but at least one.
result<run_iterations> request_with_items(const step_memory& memory, std::int64_t first,
                                          std::int64_t last, const surroundings& ctx);

} // namespace tutti::engine
