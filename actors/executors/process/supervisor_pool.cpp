#include "actors/executors/process/supervisor_pool.hpp"

#include <sys/wait.h>

namespace tutti::worker {

namespace {

constexpr auto supervisor_idle_max = std::chrono::milliseconds{500};
constexpr auto reap_pause = std::chrono::milliseconds{10};

} // namespace

result<supervisor_process> supervisor_pool::assign(const std::string& folder) {
  while (!idle_.empty()) {
    auto process = std::move(idle_.back().process);
    idle_.pop_back();
    if (send_line(process.link, {{"op", "run"}, {"folder", folder}}))
      return process;
    expect_exit(process.pid);
  }
  return start_supervisor(step_binary_, folder);
}

void supervisor_pool::keep(supervisor_process idle) {
  idle_.push_back({std::move(idle), clock::now() + supervisor_idle_max});
}

void supervisor_pool::tidy() {
  // An idle supervisor exits when its link is closed.
  for (; !idle_.empty() && idle_.front().until <= clock::now(); idle_.pop_front())
    expect_exit(idle_.front().process.pid);
  std::erase_if(exiting_, [](pid_t pid) { return ::waitpid(pid, nullptr, WNOHANG) != 0; });
}

supervisor_pool::clock::time_point supervisor_pool::next_tidy() const {
  if (!exiting_.empty())
    return clock::now() + reap_pause;
  return idle_.empty() ? clock::time_point::max() : idle_.front().until;
}

} // namespace tutti::worker
