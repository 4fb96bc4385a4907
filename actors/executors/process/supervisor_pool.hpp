#pragma once

#include "actors/executors/process/supervisor_process.hpp"

#include <chrono>
#include <deque>
#include <string>
#include <vector>

namespace tutti::worker {

/// The supervisors of this daemon that have no job. One that gets none for half a second exits, so
/// there are never more than have just been busy together. Belongs to the runner's thread.
class supervisor_pool {
public:
  using clock = std::chrono::steady_clock;

  explicit supervisor_pool(std::string step_binary) : step_binary_(std::move(step_binary)) {}

  /// Gives the run folder to the supervisor that was kept last, or to a new one.
  result<supervisor_process> assign(const std::string& folder);

  /// Takes back a supervisor that has said that it is idle.
  void keep(supervisor_process idle);

  /// Reaps the process once it has exited.
  void expect_exit(pid_t pid) { exiting_.push_back(pid); }

  /// Lets go of supervisors that were idle for too long, and reaps those that have exited.
  void tidy();

  /// When `tidy` has something to do.
  clock::time_point next_tidy() const;

private:
  struct idle_supervisor {
    supervisor_process process;
    clock::time_point until;
  };

  std::string step_binary_;
  std::deque<idle_supervisor> idle_; ///< oldest first
  std::vector<pid_t> exiting_;
};

} // namespace tutti::worker
