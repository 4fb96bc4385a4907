#pragma once

#include "actors/executors/process/step_files.hpp"
#include "actors/executors/process/unique_fd.hpp"

#include <sys/types.h>

#include <functional>
#include <vector>

namespace tutti::step {

/// A running job: its first process, and our ends of its pipes.
struct running_job {
  pid_t pid = -1;
  worker::unique_fd out;
  worker::unique_fd err;
  /// To process 1 of its sandbox, if it has one.
  worker::unique_fd channel{};
  /// See `job_cgroups::watch_memory`.
  worker::unique_fd memory_alarm{};
};

/// Runs the program of the order in a session of its own. The process inherits nothing: no
/// descriptor, no environment, no signal state. It is killed when this process dies.
/// Fails if the program cannot be run; then no process is left.
/// @pre the calling process has one thread, neither ignores nor handles a signal, has 0 to 2 open
///      and all other descriptors marked close-on-exec
result<running_job> start_job(const worker::step_order& order);

/// Runs in the new process before its program, and must not allocate. Returns what has failed, with
/// `errno` set, or null.
using start_hook = std::function<const char*()>;

/// As `start_job`, but the descriptors are left to `prepare`.
result<pid_t> start_program(const worker::step_order& order, const start_hook& prepare);

/// Makes the pipes of a job, and calls `start` with the ends that the job writes to.
result<running_job> start_with_pipes(const std::function<result<pid_t>(int out, int err)>& start);

/// Gives up to eight descriptors the numbers from 1 on, and keeps them open for the next program.
bool pass_descriptors(const std::vector<int>& fds);

} // namespace tutti::step
