#pragma once

#include "runtime/views/summary/failure.hpp"
#include "runtime/views/summary/inputs.hpp"
#include "runtime/views/summary/logical_time.hpp"
#include "runtime/views/summary/newer_subworkflow.hpp"
#include "runtime/views/summary/overhead.hpp"
#include "runtime/views/summary/timing.hpp"

/// The summary of a run, or of one of its steps, iterations or calls, in the user's own terms: what
/// it ran for and with, where its time went, and why it failed. Clients print it, and have no rules
/// of their own for any of these. Lists of runs and the progress of a run carry parts of it, which
/// come from the same functions.
namespace tutti::engine::views::summaries {

struct run_note {
  std::string text{};
  std::string author{};
  time_ms time = 0;

  static void describe(response_fields<run_note>& out);
};

struct summary_response : tree::node {
  std::string label{};
  std::optional<logical_time> time{};
  std::int64_t version_id = 0;
  std::int64_t newer_version_id = 0;
  std::optional<newer_subworkflow> newer_child{};
  std::string restart_version{};
  std::vector<tree::run_response> followed_runs{};
  shown_values inputs{};
  shown_values outputs{};
  std::optional<timing> durations{}; ///< absent until it is created
  std::optional<step_overhead> overhead{};
  std::optional<failure> cause{};
  std::vector<failure> failures{};
  bool has_more_failures = false;
  std::string message{};
  std::optional<run_note> note{};
  bool is_generated = false;

  static void describe(response_fields<summary_response>& out);
};

struct summary_request {
  std::string path{}; ///< in the run tree; empty for the run
  bool shows_generated = false;
  time_ms now = 0;
};

/// Errors: those of `tree::resolve_path`.
result<summary_response> read_node_summary(const shard_reader& from, const run_name& run,
                                           const summary_request& request);

} // namespace tutti::engine::views::summaries
