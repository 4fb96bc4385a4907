// tutti-step <run folder> [<descriptor of a connection to the daemon>]
//
// Supervises the job of the run folder, and then those that the daemon names, one at a time.
// Started by the daemon; outlives it while it has a job.
//
// With --probe it tries out a sandbox, and with --container-init it is process 1 of a container.
// In an executor pod, it is the init container with --pod-install, and process 1 with --pod-init.

#include "actors/executors/process/kernel_files.hpp"
#include "runtime/base/pod_layout.hpp"
#include "tools/step/container.hpp"
#include "tools/step/pod_init.hpp"
#include "tools/step/pod_install.hpp"
#include "tools/step/sandbox.hpp"
#include "tools/step/supervisor.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>

#include <array>
#include <charconv>
#include <csignal>
#include <cstdio>
#include <cstring>

namespace {

using namespace tutti;
using namespace tutti::worker;

int parse_descriptor(const char* text) {
  int fd = -1;
  std::from_chars(text, text + std::strlen(text), fd);
  if (fd < 0 || ::fcntl(fd, F_SETFD, FD_CLOEXEC) != 0)
    return -1;
  return fd;
}

/// What the folder says to run, unless it was run already.
/// @pre the folder is locked
result<step_order> take_order(const run_folder& folder) {
  if (folder.has(file_name::result) || folder.has(file_name::started))
    return error{ec::conflict, folder.path() + " was run already", {}};
  if (!folder.lacks(file_name::result) || !folder.lacks(file_name::started))
    return error{ec::io, "cannot find out whether " + folder.path() + " was run already", {}};
  auto text = folder.read(file_name::spec, spec_max_bytes);
  if (!text)
    return text.error();
  auto order = decode_order(*text);
  // The folder may have gone to another attempt between its opening and the lock.
  if (order && !folder.path().ends_with("/" + order->step_uuid))
    return error{ec::conflict, folder.path() + " holds the order of another attempt", {}};
  return order;
}

/// Signals are blocked and never ignored, so that a job has only the mask to reset.
unique_fd open_signals() {
  sigset_t watched;
  ::sigemptyset(&watched);
  for (const auto number : {SIGCHLD, SIGTERM, SIGINT})
    ::sigaddset(&watched, number);
  auto blocked = watched;
  for (const auto number : {SIGPIPE, SIGHUP})
    ::sigaddset(&blocked, number);
  // NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread
  ::sigprocmask(SIG_SETMASK, &blocked, nullptr);
  return unique_fd{::signalfd(-1, &watched, SFD_CLOEXEC | SFD_NONBLOCK)};
}

result<job_secrets> take_secrets(const step_order& order, step::daemon_words& said,
                                 step::daemon_link& link) {
  if (!order.has_secrets)
    return job_secrets{};
  const auto file = link.await_file(said);
  if (!file)
    return error{ec::unavailable, "its secrets have not come from the daemon", {}};
  return decode_secrets(read_open_file(file.get()));
}

result<step::supervisor::ending> supervise(step::daemon_words& said, step::daemon_link& link,
                                           step::warm_parent& warm, int signals) {
  const auto folder = run_folder::open(said.folder);
  if (!folder)
    return folder.error();
  if (::fchdir(folder->fd()) != 0)
    return io_error("cannot enter " + folder->path(), errno);
  auto lock = folder->lock();
  if (!lock)
    return lock.error();
  auto order = take_order(*folder);
  auto secrets = order ? take_secrets(*order, said, link) : order.error();
  if (secrets)
    return step::supervisor{*folder, std::move(*lock), std::move(*order), std::move(*secrets), link,
                            warm,    signals}
      .run(said);
  // Standard error leads to the folder of the first job only.
  if (secrets.error().code != ec::conflict)
    (void)folder->write(file_name::supervisor_log, secrets.error().message,
                        run_folder::durable::no);
  return secrets.error();
}

/// Names no folder if the daemon is gone or this process is told to stop.
step::daemon_words await_job(step::daemon_link& link, step::warm_parent& warm, int signals) {
  while (link.connected()) {
    std::array<pollfd, 2> ready{{{link.peer(), POLLIN, 0}, {signals, POLLIN, 0}}};
    ::poll(ready.data(), ready.size(), -1);
    if (signalfd_siginfo info{}; ready[1].revents != 0 && ::read(signals, &info, sizeof info) > 0
                                 && info.ssi_signo != SIGCHLD)
      break;
    auto said = link.receive();
    if (!said.folder.empty())
      return said;
    if (said.ends_session)
      warm.end_session();
  }
  return {};
}

int answer_probe(int file) {
  const auto order = decode_order(read_open_file(file));
  const auto tried = order ? step::probe(*order) : order.error();
  return write_all(file, tried ? probe_passed : tried.error().message) ? 0 : 1;
}

int complain(const error& why) {
  std::fprintf(stderr, "tutti-step: %s\n", why.message.c_str());
  return 1;
}

} // namespace

int main(int argc, char** argv) {
  if (argc >= 2 && std::strcmp(argv[1], pod_layout::init_flag) == 0)
    return step::run_pod_init({argv + 2, argv + argc});
  if (argc == 3 && std::strcmp(argv[1], pod_layout::install_flag) == 0) {
    const auto installed = step::install_for_pod(argv[2]);
    return installed ? 0 : complain(installed.error());
  }
  if (argc < 2 || argc > 3) {
    std::fprintf(stderr, "usage: tutti-step <run folder> [<descriptor>]\n");
    return 2;
  }
  ::umask(077);
  // Without an order it is the program that the trial of a container runs.
  if (std::strcmp(argv[1], probe_flag) == 0)
    return argc == 3 ? answer_probe(parse_descriptor(argv[2])) : 0;
  if (argc == 3 && std::strcmp(argv[1], step::container_init_flag) == 0)
    step::run_container_init(parse_descriptor(argv[2]));
  step::daemon_link link{argc == 3 ? parse_descriptor(argv[2]) : -1};
  const auto signals = open_signals();
  if (!signals || ::prctl(PR_SET_CHILD_SUBREAPER, 1) != 0)
    return complain(io_error("cannot watch child processes", errno));
  step::warm_parent warm;
  const auto shown_bytes = std::strlen(argv[1]);
  for (step::daemon_words said{.folder = argv[1]}; !said.folder.empty();
       said = await_job(link, warm, signals.get())) {
    // `ps` shows the folder of the present job.
    std::snprintf(argv[1], shown_bytes + 1, "%s", said.folder.c_str());
    const auto ended = supervise(said, link, warm, signals.get());
    if (!ended)
      return complain(ended.error());
    if (*ended != step::supervisor::ending::idle)
      return *ended == step::supervisor::ending::done ? 0 : 1;
  }
  return 0;
}
