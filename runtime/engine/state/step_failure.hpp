#pragma once

#include "runtime/engine/state/step.hpp"

#include <string>

namespace tutti::engine {

/// The last error of a timeline with its details; empty if it has none.
std::string last_error(const std::vector<model::timeline_event>& timeline);

/// Why an attempt failed, in at most a kilobyte; may be empty. A foreach names its failed
/// iterations.
std::string failure_text(const step_state& attempt);

/// The job's own error line where it explains the failure without further context; else empty.
std::string job_error_line(const step_state& attempt);

/// Whether the attempt has failed while its process was prepared, so that it never had a log.
bool has_failed_before_process(const step_state& attempt);

/// `failure_text`, with the cause within its subworkflow or loop.
std::string failure_with_cause(const step_state& attempt);

/// Whether the attempt has the failure of its child or of an iteration in `cause_below`, and that
/// iteration has not been restarted since.
bool has_cause_below(const step_state& attempt);

/// Names the status code by which an HTTP step has failed; else empty.
std::string http_failure_text(const step_state& attempt);

/// The first intervals of a set: `3, 7-9, ...`.
std::string intervals_text(const interval_set& numbers);

} // namespace tutti::engine
