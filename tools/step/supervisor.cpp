#include "tools/step/supervisor.hpp"

#include "actors/executors/process/job_cgroups.hpp"
#include "actors/executors/process/process_tree.hpp"
#include "runtime/base/failure_reasons.hpp"
#include "runtime/base/job_lease.hpp"
#include "tools/step/sandbox.hpp"
#include "tools/step/sandbox_init.hpp"
#include "tools/step/secret_files.hpp"

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include <poll.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <thread>
#include <type_traits>

namespace tutti::step {

using namespace std::chrono_literals;
using worker::job_result;
using worker::now_ms;
using durable = worker::run_folder::durable;

namespace {

/// A killed process that is still there after this waits for a broken disk or worse.
constexpr auto kill_patience = 30s;
constexpr auto kill_interval = 20ms;
/// For podman to remove a container whose processes are gone.
constexpr auto container_patience = 10s;
constexpr auto memory_kill_patience = 5s;
/// For a warm parent to kill and reap what a job has left. After that it is killed with them.
constexpr auto warm_cleanup_timeout = 500ms;
/// At a shutdown, SIGTERM may reach the job a moment before it reaches this process.
constexpr auto shutdown_signal_timeout = 500ms;
constexpr std::size_t read_bytes = 64 << 10;
constexpr auto start_report_delay = 20ms;
constexpr auto listen_delay = 1s;

std::chrono::milliseconds kill_time_of(std::chrono::milliseconds lease) {
  return std::chrono::milliseconds{job_lease::kill_delay(lease.count())};
}

std::int64_t to_us(const timeval& time) {
  return std::int64_t{time.tv_sec} * 1'000'000 + time.tv_usec;
}

void log_piece(std::string_view piece, worker::segment_writer& into, worker::last_line& end) {
  if (piece.empty())
    return;
  into.mark_time(now_ms());
  into.append(piece);
  end.feed(piece);
}

/// A note is not a part of what the job has printed, so it is never quoted as its error.
void log_note(std::string_view note, worker::segment_writer& into) {
  if (note.empty())
    return;
  into.mark_time(now_ms());
  into.append(note);
}

} // namespace

supervisor::supervisor(const worker::run_folder& folder, worker::unique_fd lock,
                       worker::step_order order, worker::job_secrets secrets, daemon_link& link,
                       warm_parent& warm, int signals)
  : folder_(folder),
    lock_(std::move(lock)),
    order_(std::move(order)),
    secrets_(std::move(secrets)),
    out_mask_(secrets_.masked, secrets_.masked_names),
    err_mask_(out_mask_),
    link_(link),
    warm_(warm),
    signals_(signals),
    out_log_(folder.fd(), "stdout", order_.limits.segment_bytes, order_.limits.log_max_bytes),
    err_log_(folder.fd(), "stderr", order_.limits.segment_bytes, order_.limits.log_max_bytes),
    scanner_(order_.limits.output_max_chars) {}

supervisor::ending supervisor::run(const daemon_words& said) {
  if (auto started = start(); !started) {
    refuse(started.error().message, started.error().reason);
    return deliver();
  }
  report_start_at_ = clock::now() + start_report_delay;
  listen_at_ = clock::now() + listen_delay;
  obey(said);
  while (!nothing_left_) {
    stay_reachable();
    wait_for_something();
    watch_memory();
    watch_external_id();
    watch_park_file();
    watch_deadlines();
  }
  complete_result();
  if (order_.warm)
    warm_.finish(job_, result_.terminated || interrupted_ || killing_since_.has_value());
  return deliver();
}

/// Afterwards nobody else starts the job, not even after a power cut: see `is_unstarted`.
status supervisor::mark_start() const {
  namespace file_name = worker::file_name;
  auto marked = order_.boot_id.empty()
                  ? folder_.write(file_name::started,
                                  encode(worker::start_mark{now_ms(), worker::read_boot_id()}),
                                  durable::yes)
                  : folder_.rename(file_name::spec, file_name::started);
  if (marked && !order_.reused_folder)
    marked = folder_.sync(".");
  return marked ? folder_.sync("..") : marked;
}

status supervisor::start() {
  if (auto marked = mark_start(); !marked)
    return marked;
  result_.start_time = now_ms();
  add_secret_variables(order_, secrets_);
  if (auto written = order_.sandbox ? unit{} : write_secret_files(order_, secrets_); !written)
    return written;
  if (!order_.warm)
    warm_.stop();
  auto job = order_.warm      ? warm_.start(order_, secrets_)
             : order_.sandbox ? start_sandboxed_job(order_, secrets_)
                              : start_job(order_);
  if (!job)
    return job.error();
  job_ = std::move(*job);
  return unit{};
}

void supervisor::refuse(const std::string& why, std::string_view reason) {
  result_.reason = reason.empty() ? failure_reason::start_failed : reason;
  result_.how = job_result::outcome::refused_to_start;
  result_.message = "step " + order_.step_uuid + ": " + why;
  result_.end_time = now_ms();
}

void supervisor::read_log(worker::unique_fd& from, masker& mask, worker::segment_writer& into,
                          worker::last_line& end, int rounds) {
  char bytes[read_bytes];
  for (int round = 0; from && round < rounds; ++round) {
    const auto n = ::read(from.get(), bytes, sizeof bytes);
    if (n < 0 && errno == EINTR)
      continue;
    if (n < 0 && errno == EAGAIN)
      break;
    if (n <= 0) {
      from.reset();
      break;
    }
    if (!update_masks())
      continue;
    const std::string_view piece{bytes, static_cast<std::size_t>(n)};
    // The output data is scanned unmasked, and masked as JSON when it is complete.
    if (&from == &job_.out)
      scanner_.feed(piece);
    if (mask.empty())
      log_piece(piece, into, end);
    else
      log_piece(mask.feed(piece), into, end);
  }
}

// -- while the job runs ---------------------------------------------------------------------------

void supervisor::wait_for_something() {
  std::array<pollfd, 7> ready{{{signals_, POLLIN, 0},
                               {link_.listener(), POLLIN, 0},
                               {link_.peer(), POLLIN, 0},
                               {job_.out.get(), POLLIN, 0},
                               {job_.err.get(), POLLIN, 0},
                               {job_.memory_alarm.get(), POLLIN, 0},
                               {warm_.channel(), POLLIN, 0}}};
  if (::poll(ready.data(), ready.size(), wait_ms()) <= 0)
    return;
  if (ready[3].revents)
    read_log(job_.out, out_mask_, out_log_, out_end_, 4);
  if (ready[4].revents)
    read_log(job_.err, err_mask_, err_log_, err_end_, 4);
  if (ready[1].revents && link_.accept_daemon())
    report_start();
  else if (ready[2].revents)
    obey(link_.receive());
  if (ready[5].revents)
    take_memory_alarm();
  if (ready[6].revents)
    take_warm_report();
  if (ready[0].revents)
    take_signals();
}

int supervisor::wait_ms() const {
  auto until = time_point::max();
  if (killing_since_)
    until = clock::now() + kill_interval;
  else if (kill_at_)
    until = *kill_at_;
  else if (background_.awaits_work())
    until = clock::now() + background_processes::poll_interval;
  if (clock::now() < memory_kill_by_)
    until = std::min(until, clock::now() + kill_interval);
  until = std::min(
    {until, report_start_at_, listen_at_, external_id_.next_poll(), park_file_.next_poll()});
  if (!link_.connected() && !result_.terminated)
    until = std::min(until, alone_since_.value_or(clock::now())
                              + std::chrono::milliseconds{order_.limits.orphan_grace_ms});
  if (const std::chrono::milliseconds lease{order_.limits.lease_ms}; lease > 0ms && !killing_since_)
    until = std::min(until, kept_alive_ + (result_.terminated ? kill_time_of(lease) : lease));
  if (until == time_point::max())
    return -1;
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - clock::now()).count();
  return static_cast<int>(std::clamp<std::int64_t>(left, 0, 60'000));
}

void supervisor::take_signals() {
  signalfd_siginfo info{};
  while (::read(signals_, &info, sizeof info) == sizeof info)
    if (info.ssi_signo != SIGCHLD)
      interrupt();
  reap();
}

/// A job that handles the signal may exit with 0 although its work is incomplete. It may have done
/// so already, because the order in which the processes get their signals is unknown.
void supervisor::interrupt() {
  spent_ = true;
  interrupted_ = interrupted_ || !result_.terminated;
  terminate(-1, "");
}

void supervisor::take_late_signals() {
  constexpr int shell_signal_offset = 128;
  const auto got_sigterm = result_.signal == SIGTERM
                           || result_.exit_code == shell_signal_offset + SIGTERM;
  const auto deadline = clock::now() + (got_sigterm ? shutdown_signal_timeout : 0ms);
  while (!interrupted_ && !result_.terminated) {
    signalfd_siginfo info{};
    while (::read(signals_, &info, sizeof info) == sizeof info)
      if (info.ssi_signo != SIGCHLD)
        spent_ = interrupted_ = true;
    if (clock::now() >= deadline)
      return;
    std::this_thread::sleep_for(kill_interval);
  }
}

void supervisor::reap() {
  for (;;) {
    siginfo_t info{};
    // Looked at first: while the first process is a zombie, its group cannot be reused.
    if (::waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) != 0) {
      nothing_left_ = errno == ECHILD;
      if (nothing_left_ && !first_ended_ && awaits_background()) {
        first_ended_ = true;
        result_.end_time = now_ms();
      }
      return;
    }
    if (info.si_pid == 0) {
      if (awaits_background() && !result_.terminated)
        log_note(background_.take_waiting_note(), err_log_);
      return;
    }
    const auto is_first = info.si_pid == job_.pid && !background_.has_command_ended();
    if (is_first && !awaits_background())
      on_first_process_ended();
    int how = 0;
    rusage used{};
    ::wait4(info.si_pid, &how, 0, &used);
    cpu_us_ += to_us(used.ru_utime) + to_us(used.ru_stime);
    result_.max_rss_bytes = std::max(result_.max_rss_bytes, std::int64_t{used.ru_maxrss} * 1024);
    if (is_first)
      background_.on_command_ended(how);
    else if (is_job_reaper())
      background_.on_process_ended(how);
    if (background_.has_command_ended())
      take_wait_status(background_.job_status());
  }
}

/// Otherwise the job's processes are those of a warm parent, or of process 1 of a sandbox.
bool supervisor::is_job_reaper() const {
  return !order_.warm && !job_.channel;
}

bool supervisor::awaits_background() const {
  return is_job_reaper() && background_.are_awaited();
}

void supervisor::take_wait_status(int how) {
  result_.how = WIFSIGNALED(how) ? job_result::outcome::signalled : job_result::outcome::exited;
  result_.exit_code = WIFEXITED(how) ? WEXITSTATUS(how) : 0;
  result_.signal = WIFSIGNALED(how) ? WTERMSIG(how) : 0;
}

void supervisor::take_warm_report() {
  warm_.receive();
  const auto& report = warm_.report();
  if (report.signalled && !result_.terminated)
    interrupt();
  if (!report.failure.empty())
    kill_at_ = clock::now();
  if (report.wait_status && !first_ended_) {
    first_ended_ = true;
    result_.end_time = now_ms();
    if (!kill_at_ || order_.limits.graceful_stop_ms > 0)
      kill_at_ = clock::now() + warm_cleanup_timeout;
  }
  if (report.idle && !killing_since_)
    nothing_left_ = true;
}

worker::job_cgroups supervisor::cgroups() const {
  return {order_.sandbox->limits, order_.warm ? warm_.cgroup_name() : order_.step_uuid};
}

void supervisor::on_first_process_ended() {
  first_ended_ = true;
  result_.end_time = now_ms();
  // On the way to a requested end, the others have the rest of the grace to clean up.
  if (kill_at_ && order_.limits.graceful_stop_ms == 0)
    return;
  ::kill(-job_.pid, SIGKILL);
  kill_at_ = clock::now();
}

void supervisor::obey(const daemon_words& said) {
  if (said.alive)
    kept_alive_ = clock::now();
  external_id_.confirm(said.confirmed_seq);
  if (said.terminate)
    terminate(std::max(order_.limits.graceful_stop_ms,
                       *said.terminate < 0 ? order_.grace_ms : *said.terminate),
              "");
}

/// Returns false if the job's output can no longer be masked.
bool supervisor::update_masks() {
  if (mask_file_.poll()) {
    out_mask_.use_values_of(masker{secrets_.masked, secrets_.masked_names});
    err_mask_.use_values_of(out_mask_);
  }
  if (mask_file_.failure().empty())
    return true;
  broke_contract_ = true;
  terminate(-1, mask_file_.failure());
  return false;
}

void supervisor::watch_external_id() {
  if (clock::now() >= external_id_.next_poll())
    update_masks();
  if (const auto due = external_id_.poll(clock::now()); !due) {
    const auto was_running = !first_ended_ && !result_.terminated;
    broke_contract_ = broke_contract_ || was_running;
    terminate(-1, due.error().message);
  } else if (*due) {
    report_start();
  }
}

void supervisor::watch_park_file() {
  if (const auto bytes = park_file_.poll(clock::now()))
    link_.send(boost::json::serialize(boost::json::object{{"event", "parked"}, {"bytes", *bytes}}));
}

void supervisor::stay_reachable() {
  const auto now = clock::now();
  if (now >= report_start_at_)
    report_start();
  if (link_.listener() >= 0)
    listen_at_ = time_point::max();
  else if (now >= listen_at_ || !link_.connected())
    listen_at_ = link_.listen() ? time_point::max() : now + listen_delay;
}

void supervisor::watch_deadlines() {
  const auto now = clock::now();
  if (link_.connected())
    alone_since_.reset();
  else if (!alone_since_)
    alone_since_ = now;
  if (alone_since_ && !result_.terminated
      && now - *alone_since_ >= std::chrono::milliseconds{order_.limits.orphan_grace_ms}) {
    terminate(-1, "no daemon was connected for " + std::to_string(order_.limits.orphan_grace_ms)
                    + " ms");
    out_of_touch_ = result_.terminated;
  }
  const std::chrono::milliseconds lease{order_.limits.lease_ms};
  if (lease > 0ms && !result_.terminated && now - kept_alive_ >= lease) {
    terminate(-1, "its node has been out of touch with the cluster for "
                    + std::to_string(lease.count()) + " ms");
    out_of_touch_ = result_.terminated;
  }
  if (lease > 0ms && now - kept_alive_ >= kill_time_of(lease))
    kill_at_ = now;
  if (!kill_at_ && !nothing_left_ && awaits_background() && background_.awaits_work()
      && background_.ends_wait(job_.pid)) {
    first_ended_ = true;
    result_.end_time = now_ms();
    kill_at_ = now;
    take_wait_status(background_.job_status());
  }
  if (kill_at_ && now >= *kill_at_ && !nothing_left_)
    kill_all();
}

void supervisor::take_memory_alarm() {
  std::uint64_t count = 0;
  if (::read(job_.memory_alarm.get(), &count, sizeof count) > 0)
    memory_kill_by_ = clock::now() + memory_kill_patience;
}

/// The rest of the job might wait for ever for the process that the kernel has killed.
void supervisor::watch_memory() {
  if (clock::now() < memory_kill_by_ && !result_.terminated && cgroups().has_memory_kill())
    kill_at_ = clock::now();
}

void supervisor::terminate(std::int64_t grace_ms, const std::string& why) {
  if (first_ended_ && !result_.terminated)
    return;
  const auto grace = std::chrono::milliseconds{grace_ms < 0 ? order_.grace_ms : grace_ms};
  // A second request may shorten the grace, never extend it.
  const auto deadline = clock::now() + grace;
  kill_at_ = kill_at_ ? std::min(*kill_at_, deadline) : deadline;
  if (result_.terminated)
    return;
  result_.terminated = true;
  result_.message = why;
  if (job_.channel)
    return ask_init_to_terminate(job_.channel.get());
  // The ID of the first process and its group may have been reused.
  if (background_.has_command_ended()) {
    worker::signal_descendants(SIGTERM);
    worker::signal_descendants(SIGCONT);
    return;
  }
  if (order_.limits.graceful_stop_ms > 0) {
    ::kill(job_.pid, SIGTERM);
    ::kill(-job_.pid, SIGCONT);
    return;
  }
  // Strays first: they are found through their parents, which may be gone a moment after they
  // were told.
  worker::signal_descendants(SIGTERM, job_.pid);
  ::kill(-job_.pid, SIGTERM);
  // A stopped process hears nothing.
  ::kill(-job_.pid, SIGCONT);
}

void supervisor::kill_all() {
  const auto now = clock::now();
  if (!killing_since_)
    killing_since_ = now;
  if (job_.channel)
    ::shutdown(job_.channel.get(), SHUT_WR);
  if (!order_.sandbox || order_.sandbox->image.empty()
      || now - *killing_since_ >= container_patience)
    worker::signal_descendants(SIGKILL);
  reap();
  if (nothing_left_ || now - *killing_since_ < kill_patience)
    return;
  result_.message += result_.message.empty() ? "" : "; ";
  result_.message += "some processes of the job could not be killed";
  spent_ = true;
  nothing_left_ = true;
}

void supervisor::report_start() {
  boost::json::object event;
  event["event"] = "started";
  event["pid"] = job_.pid;
  event["time"] = result_.start_time;
  if (const auto& report = external_id_.report(); report.seq != 0) {
    event["external_id"] = report.id;
    event["seq"] = report.seq;
  }
  report_start_at_ = time_point::max();
  park_file_.report_again();
  link_.send(boost::json::serialize(event));
}

void supervisor::drain_logs() {
  // All writers are gone, so what is in the pipes is all there will be. The bound is for a
  // stranger who got hold of a pipe.
  constexpr int rounds_max = 256;
  read_log(job_.out, out_mask_, out_log_, out_end_, rounds_max);
  read_log(job_.err, err_mask_, err_log_, err_end_, rounds_max);
  log_piece(out_mask_.finish(), out_log_, out_end_);
  log_piece(err_mask_.finish(), err_log_, err_end_);
  if (!result_.terminated && background_.has_failed())
    log_piece(background_.final_note(), err_log_, err_end_);
  else if (!result_.terminated)
    log_note(background_.final_note(), err_log_);
}

} // namespace tutti::step
