#include "tools/ctl/interrupt.hpp"

#include "tools/ctl/exit_code.hpp"

#include <unistd.h>

#include <csignal>
#include <thread>
#include <utility>

namespace tutti::ctl {

void interrupt_plan::set(std::function<void()> farewell) {
  std::lock_guard lock{guard_};
  farewell_ = std::move(farewell);
}

std::function<void()> interrupt_plan::add(std::function<void()> first) {
  const std::lock_guard lock{guard_};
  auto previous = farewell_;
  farewell_ = [first = std::move(first), previous] {
    first();
    if (previous)
      previous();
  };
  return previous;
}

void interrupt_plan::divert(std::function<void()> handler) {
  const std::lock_guard lock{guard_};
  diverted_ = std::move(handler);
}

bool interrupt_plan::run_diverted() {
  const std::lock_guard lock{guard_};
  if (diverted_)
    diverted_();
  return static_cast<bool>(diverted_);
}

void interrupt_plan::run_and_exit() {
  // The lock is never released: a verb that fails because of the farewell stops at its next `set`
  // or `clear`, before it reports that as an error.
  const std::lock_guard lock{guard_};
  if (farewell_)
    farewell_();
  ::_exit(static_cast<int>(exit_code::interrupted));
}

void watch_interrupts(interrupt_plan& plan) {
  sigset_t signals;
  ::sigemptyset(&signals);
  for (int x : {SIGINT, SIGTERM, SIGHUP})
    ::sigaddset(&signals, x);
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::thread{[&plan, signals] {
    int which = 0;
    while (::sigwait(&signals, &which) != 0 || (which == SIGINT && plan.run_diverted())) {
    }
    plan.run_and_exit();
  }}.detach();
}

} // namespace tutti::ctl
