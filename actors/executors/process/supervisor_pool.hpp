#pragma once

#include "actors/executors/process/supervisor_process.hpp"

#include <chrono>
#include <deque>
#include <string>
#include <vector>

namespace tutti::worker {

/// The supervisors of this daemon that have no job. One that gets none for half a second exits, so
/// there are never more than have just been busy together. Up to `warm_max` that have a warm parent
/// stay for `warm_idle`. Belongs to the runner's thread.
class supervisor_pool {
public:
  using clock = std::chrono::steady_clock;

  supervisor_pool(std::string step_binary, std::size_t warm_max, clock::duration warm_idle)
    : step_binary_(std::move(step_binary)),
      warm_max_(warm_max),
      warm_idle_(warm_idle) {}

  /// Gives the run folder to an idle supervisor, or to a new one. Prefers one whose warm parent
  /// has that key.
  result<supervisor_process> assign(const std::string& folder, const std::string& warm_key);

  /// Takes back a supervisor that has said that it is idle. The key is empty if it has no warm
  /// parent.
  void keep(supervisor_process idle, std::string warm_key);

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
    std::string warm_key;
  };

  std::string step_binary_;
  std::size_t warm_max_;
  clock::duration warm_idle_;
  std::deque<idle_supervisor> idle_; ///< oldest first
  std::deque<idle_supervisor> warm_; ///< oldest first
  std::vector<pid_t> exiting_;
};

} // namespace tutti::worker
