#pragma once

#include "runtime/model/response/declare.hpp"
#include "runtime/views/tree/node.hpp"

#include <optional>
#include <string>

/// Finds the runs for which `reuse` would pay. A Python step that has a process of its own reports
/// the CPU time of its function. The rest of the CPU time of that process is its *overhead*.
namespace tutti::engine::views::summaries {

struct step_overhead {
  std::int64_t percent = 0; ///< of the CPU time of all steps
  std::int64_t cpu_ms = 0;

  std::string text() const;

  static void describe(response_fields<step_overhead>& out);
};

/// Empty unless the run has many steps with much overhead. It reads a bounded number of
/// steps, so the figures of a large loop are estimated from evenly spaced iterations.
/// @pre `run` has its view, and has finished
result<std::optional<step_overhead>> read_overhead(const shard_reader& from, const tree::node& run,
                                                   std::int64_t worked_ms);

} // namespace tutti::engine::views::summaries
