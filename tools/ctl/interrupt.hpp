#pragma once

#include <functional>
#include <mutex>

namespace tutti::ctl {

/// What is to be done when the user interrupts: say how things stand, stop what was started.
/// Set by the main thread, run by the one that waits for signals; hence the mutex.
class interrupt_plan {
public:
  void set(std::function<void()> farewell);

  /// Runs `first` before the current plan, which it returns so that `set` can restore it.
  std::function<void()> add(std::function<void()> first);

  void clear() { set({}); }

  /// While there is a handler, Ctrl-C calls it and the program goes on.
  void divert(std::function<void()> handler);

  /// False if there is no such handler.
  bool run_diverted();

  /// Runs the farewell, if there is one, and ends the program.
  [[noreturn]] void run_and_exit();

private:
  std::mutex guard_;
  std::function<void()> farewell_;
  std::function<void()> diverted_;
};

/// Blocks SIGINT, SIGTERM and SIGHUP in this thread and those it starts, and waits for them in
/// a thread of its own, which runs the plan and ends the program with 130.
/// @pre there is no other thread yet; `plan` outlives the program
void watch_interrupts(interrupt_plan& plan);

} // namespace tutti::ctl
