#include "tools/step/sandbox_init.hpp"

#include "runtime/base/failure_reasons.hpp"
#include "tools/step/background_processes.hpp"

#include <poll.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <tuple>

// Process 1 of a sandbox or container. It starts the job, reaps all its processes, and reports the
// start and the exit status to the supervisor in small packets, because the supervisor cannot wait
// for a process in there. A packet from the supervisor requests SIGTERM. If the channel closes,
// everything in the namespace is killed, so no job outlives its supervisor.
//
// `first` is the job's main process. Usually all others are killed when it ends, unless the step
// has asked to wait for its background processes. In this namespace, `kill(-1, ...)` signals all
// processes of the job.
namespace tutti::step {

namespace {

/// The first byte of a packet.
enum class init_packet : char {
  terminate = 't',
  started = 's',
  failed = 'f',
  /// Comes before `failed` if the job's definition is at fault.
  permanent = 'p',
  ended = 'e',
  interrupted = 'i',
};

void send_packet(int channel, init_packet kind, const std::string& text = {}) {
  const auto packet = static_cast<char>(kind) + text;
  ::send(channel, packet.data(), packet.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
}

/// Process 1 shares its standard error with the job.
void print_note(const std::string& note) {
  if (!note.empty())
    std::ignore = ::write(STDERR_FILENO, note.data(), note.size());
}

/// Reaps all processes that have ended, and reports the end of `first`. Returns false if no child
/// is left. With `terminating`, the others are not killed after `first`.
bool reap_job(pid_t first, background_processes& background, bool terminating) {
  for (;;) {
    int how = 0;
    const auto pid = ::waitpid(-1, &how, WNOHANG | __WALL);
    if (pid <= 0)
      return pid == 0;
    if (pid != first || background.has_command_ended()) {
      background.on_process_ended(how);
      continue;
    }
    background.on_command_ended(how);
    if (background.are_awaited())
      continue;
    send_packet(init_channel_fd, init_packet::ended, std::to_string(how));
    // During a requested stop, the others have the rest of the grace period to clean up.
    if (!terminating)
      ::kill(-1, SIGKILL);
  }
}

/// Reads the pending signals. A SIGTERM from outside is reported and passed on to the job, because
/// systemd stops a container as a unit of its own, long before the supervisor gets a signal.
void take_init_signals(int signals) {
  auto interrupted = false;
  // A sender outside the namespace has no process ID in it.
  for (signalfd_siginfo info{}; ::read(signals, &info, sizeof info) == sizeof info;)
    interrupted = interrupted || (info.ssi_signo == SIGTERM && info.ssi_pid == 0);
  if (!interrupted)
    return;
  send_packet(init_channel_fd, init_packet::interrupted);
  ::kill(-1, SIGTERM);
}

void serve_job(pid_t first, int signals, const worker::step_order& order) {
  background_processes background{order};
  // A graceful stop signals only the main process, and the others are killed after it has ended.
  const auto main_only = order.limits.graceful_stop_ms > 0 && !background.are_awaited();
  std::array<pollfd, 2> ready{{{init_channel_fd, POLLIN, 0}, {signals, POLLIN, 0}}};
  auto terminating = false;
  while (reap_job(first, background, terminating && !main_only)) {
    if (!terminating)
      print_note(background.take_waiting_note());
    if (!terminating && background.awaits_work() && background.ends_wait(first))
      ::kill(-1, SIGKILL);
    const auto interval_ms = static_cast<int>(background_processes::poll_interval.count());
    if (::poll(ready.data(), ready.size(), background.awaits_work() ? interval_ms : -1) <= 0)
      continue;
    take_init_signals(signals);
    if (ready[0].revents == 0)
      continue;
    // A packet requests SIGTERM. The end of the channel means that the supervisor is gone: kill
    // all.
    char packet = 0;
    terminating = ::recv(init_channel_fd, &packet, 1, 0) > 0;
    ::kill(terminating && main_only ? first : -1, terminating ? SIGTERM : SIGKILL);
    ::kill(-1, SIGCONT);
    if (!terminating)
      ready[0].fd = -1;
  }
  take_init_signals(signals);
  if (background.are_awaited())
    send_packet(init_channel_fd, init_packet::ended, std::to_string(background.job_status()));
  if (!terminating)
    print_note(background.final_note());
}

} // namespace

void run_init(const worker::step_order& order, int cgroup_count, const start_hook& confine) {
  // Anywhere else, a signal to all processes would reach those of the host.
  if (::getpid() != 1)
    fail_init("the sandbox has no process namespace");
  // Pulling an image can take so long that the supervisor has stopped the job meanwhile.
  if (pollfd channel{init_channel_fd, POLLIN, 0}; ::poll(&channel, 1, 0) > 0)
    ::_exit(128 + SIGTERM);
  sigset_t watched;
  ::sigemptyset(&watched);
  ::sigaddset(&watched, SIGCHLD);
  ::sigaddset(&watched, SIGTERM);
  // NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread
  ::sigprocmask(SIG_BLOCK, &watched, nullptr);
  const auto signals = ::signalfd(-1, &watched, SFD_CLOEXEC | SFD_NONBLOCK);
  if (signals < 0 || ::close_range(init_channel_fd, ~0U, CLOSE_RANGE_CLOEXEC) != 0)
    fail_init("cannot watch the processes of the sandbox");
  const auto first = start_program(order, [&]() -> const char* {
    // Writing 0 to a cgroup's list of processes moves the writer into that cgroup.
    for (int i = 1; i <= cgroup_count; ++i)
      if (::write(init_channel_fd + i, "0", 1) != 1)
        return "cannot enter the job's cgroup";
    return confine ? confine() : nullptr;
  });
  if (!first && first.error().reason == failure_reason::invalid_command)
    send_packet(init_channel_fd, init_packet::permanent);
  if (!first)
    fail_init(first.error().message
              + "; in its sandbox a step sees only a part of the host's files");
  send_packet(init_channel_fd, init_packet::started);
  serve_job(*first, signals, order);
  ::_exit(0);
}

void fail_init(const std::string& why) {
  send_packet(init_channel_fd, init_packet::failed, why);
  ::_exit(127);
}

void ask_init_to_terminate(int channel) {
  send_packet(channel, init_packet::terminate);
}

init_report read_init_report(int channel) {
  init_report report;
  std::array<char, 4096> packet{};
  for (;;) {
    const auto size = ::recv(channel, packet.data(), packet.size(), MSG_DONTWAIT);
    // If process 1 has exited with a packet unread, this error comes once, before its own packets.
    if (size < 0 && errno == ECONNRESET)
      continue;
    if (size <= 0)
      return report;
    const auto kind = static_cast<init_packet>(packet[0]);
    if (kind == init_packet::started)
      report.started = true;
    else if (kind == init_packet::interrupted)
      report.interrupted = true;
    else if (kind == init_packet::permanent)
      report.is_permanent = true;
    else if (kind == init_packet::failed)
      report.failure.assign(packet.data() + 1, packet.data() + size);
    else if (kind == init_packet::ended)
      std::from_chars(packet.data() + 1, packet.data() + size, report.wait_status.emplace());
  }
}

} // namespace tutti::step
