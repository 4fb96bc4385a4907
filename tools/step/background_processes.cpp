#include "tools/step/background_processes.hpp"

#include <sys/wait.h>

#include <csignal>
#include <string_view>
#include <utility>

namespace tutti::step {

background_processes::background_processes(const worker::step_order& order) {
  constexpr std::string_view prefix = "TUTTI_WAIT_FOR_BACKGROUND=";
  for (const std::string_view variable : order.env)
    if (variable.starts_with(prefix)) {
      const auto value = variable.substr(prefix.size());
      are_awaited_ = !value.empty() && value != "0" && value != "false";
    }
}

void background_processes::on_process_ended(int status) {
  const auto number = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
  if (!are_awaited_ && has_command_ended() && number == SIGKILL)
    ++killed_count_;
  // With these signals, a script ends its own helpers, and a pipeline its earlier commands.
  if (are_awaited_ && failure_status_ == 0 && number != SIGTERM && number != SIGPIPE)
    failure_status_ = status;
}

int background_processes::job_status() const {
  const auto status = command_status_.value_or(W_EXITCODE(0, SIGKILL));
  return status == 0 ? failure_status_ : status;
}

std::string background_processes::take_waiting_note() {
  if (!are_awaited_ || command_status_ != 0 || std::exchange(has_noted_wait_, true))
    return {};
  return "tutti: the command has ended; waiting for its background processes\n";
}

std::string background_processes::final_note() const {
  if (command_status_ != 0)
    return {};
  if (failure_status_ != 0)
    return "tutti: a background process has failed\n";
  if (killed_count_ == 0)
    return {};
  return "tutti: killed the background processes that were still running when the command ended; "
         "to wait for them, set TUTTI_WAIT_FOR_BACKGROUND: 1 in env\n";
}

} // namespace tutti::step
