#pragma once

#include "runtime/engine/messages/job_update.hpp"
#include "runtime/engine/state/step.hpp"

/// What the end of a job means for its attempt: on a member, on an executor and in any pod.
namespace tutti::engine {

/// What is known about the end of a job.
struct job_ending {
  enum class place_type : std::uint8_t {
    node,
    executor_pod,
    plain_pod,
  };

  /// The last report of the job. That of a plain pod is made from its status.
  const job_update& report;
  place_type place = place_type::node;
  /// The final status of an executor pod, if Kubernetes has ended it.
  std::string_view pod_status{};
  bool is_pod_out_of_memory = false;
  bool is_pod_invalid = false; ///< Kubernetes would reject a retry too
  bool is_notebook = false;
  /// False for a job that skips or reschedules its step.
  bool needs_outputs = true;
};

struct attempt_verdict {
  enum class kind_type : std::uint8_t {
    succeeded,
    user_failure,
    platform_failure,
    non_retryable,
  };

  kind_type kind = kind_type::succeeded;
  std::string message{};
  failure_info failure{};

  bool has_failed() const { return kind != kind_type::succeeded; }
};

/// Whether the process has run to its end, so that its outputs and artifacts count.
bool has_job_result(const job_ending& ending);

/// @pre nobody has stopped the step, and it has not timed out
attempt_verdict judge_attempt(const job_ending& ending);

} // namespace tutti::engine
