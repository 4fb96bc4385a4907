#pragma once

#include "tools/step/job_start.hpp"

#include <optional>
#include <string>

/// Process 1 of a sandbox or container, and the supervisor's talk with it over a socket pair. When
/// the supervisor's end closes, for whatever reason, all processes of the job are killed.
namespace tutti::step {

/// Descriptors of process 1: its end of the pair, then one for each cgroup of the job.
inline constexpr int init_channel_fd = 3;

/// Runs the job, reaps its processes and reports how it ended. `confine` runs in the job's process.
/// @pre this is process 1 of its namespace
[[noreturn]] void run_init(const worker::step_order& order, int cgroup_count,
                           const start_hook& confine);

/// Reports that the job cannot be started.
[[noreturn]] void fail_init(const std::string& why);

/// Has SIGTERM sent to all processes of the job.
void ask_init_to_terminate(int channel);

struct init_report {
  bool started = false;
  std::string failure{};
  bool is_permanent = false; ///< a retry would fail in the same way
  bool interrupted = false;  ///< process 1 has received SIGTERM from outside
  /// Of the job's first process, as `wait` gives it.
  std::optional<int> wait_status{};
};

/// What process 1 has said. Does not wait.
init_report read_init_report(int channel);

} // namespace tutti::step
