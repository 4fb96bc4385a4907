#include "tools/step/background_processes.hpp"

#include "actors/executors/process/process_tree.hpp"

#include <sys/wait.h>

#include <charconv>
#include <csignal>
#include <string_view>
#include <utility>

namespace tutti::step {

namespace {

std::optional<std::string_view> job_variable(const worker::step_order& order,
                                             std::string_view prefix) {
  for (const std::string_view variable : order.env)
    if (variable.starts_with(prefix))
      return variable.substr(prefix.size());
  return std::nullopt;
}

} // namespace

background_processes::background_processes(const worker::step_order& order) {
  if (const auto value = job_variable(order, "TUTTI_WAIT_FOR_BACKGROUND=")) {
    are_awaited_ = !value->empty() && *value != "0" && *value != "false";
  } else if (const auto text = job_variable(order, "TUTTI_BACKGROUND_TIMEOUT=")) {
    int seconds = 0;
    std::from_chars(text->data(), text->data() + text->size(), seconds);
    timeout_ = std::chrono::seconds{seconds};
    are_awaited_ = true;
  }
}

void background_processes::on_command_ended(int status) {
  command_status_ = status;
  if (timeout_)
    deadline_ = std::chrono::steady_clock::now() + *timeout_;
}

bool background_processes::ends_wait(pid_t session) {
  auto work = command_status_ == 0 ? worker::programs_in_session(session)
                                   : std::vector<std::string>{};
  std::erase(work, "sleep");
  // A process that has just ended is not listed. Its status must be taken first.
  if (siginfo_t ended{}; command_status_ == 0 && work.empty()
                         && ::waitid(P_ALL, 0, &ended, WEXITED | WNOHANG | WNOWAIT) == 0
                         && ended.si_pid != 0)
    return false;
  if (!work.empty() && std::chrono::steady_clock::now() < deadline_)
    return false;
  if (!work.empty()) {
    unfinished_program_ = work.back();
    failure_status_ = W_EXITCODE(1, 0);
  }
  has_wait_ended_ = true;
  return true;
}

void background_processes::on_process_ended(int status) {
  constexpr int shell_signal_offset = 128;
  const auto number = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
  if ((!are_awaited_ || has_wait_ended_) && has_command_ended() && number == SIGKILL)
    ++killed_count_;
  // With signals, a script ends its own helpers, and a pipeline its earlier commands.
  const auto counts = timeout_
                        ? awaits_work() && number == 0 && WEXITSTATUS(status) < shell_signal_offset
                        : are_awaited_ && number != SIGTERM && number != SIGPIPE;
  if (counts && failure_status_ == 0)
    failure_status_ = status;
}

int background_processes::job_status() const {
  const auto status = command_status_.value_or(W_EXITCODE(0, SIGKILL));
  return status == 0 ? failure_status_ : status;
}

std::string background_processes::take_waiting_note() {
  if (!are_awaited_ || timeout_ || command_status_ != 0 || std::exchange(has_noted_wait_, true))
    return {};
  return "tutti: the command has ended; waiting for its background processes\n";
}

std::string background_processes::final_note() const {
  if (command_status_ != 0)
    return {};
  if (!unfinished_program_.empty())
    return "tutti: the script ended while \"" + unfinished_program_
           + "\" was still running in the background; add \"wait\" to let it finish, or \"kill\" "
             "if it is a helper\n";
  if (failure_status_ != 0)
    return timeout_ ? "tutti: a background process failed after the script had ended; if it is a "
                      "helper, add \"wait PID\" after \"kill PID\"\n"
                    : "tutti: a background process has failed\n";
  if (killed_count_ == 0)
    return {};
  return "tutti: killed the background processes that were still running when the command ended; "
         "to wait for them, set TUTTI_WAIT_FOR_BACKGROUND: 1 in env\n";
}

} // namespace tutti::step
