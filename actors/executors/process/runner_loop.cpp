#include "actors/executors/process/runner_loop.hpp"

#include <sys/epoll.h>

#include <algorithm>
#include <array>
#include <cerrno>

namespace tutti::worker {

namespace {

constexpr std::uint64_t wake_id = 0;

} // namespace

runner_loop::runner_loop(const runner_options& options, runner_queue& queue, event_sink on_event)
  : options_(options),
    queue_(queue),
    on_event_(std::move(on_event)),
    supervisors_(options.step_binary),
    python_(options.python),
    warm_(options, supervisors_) {}

status runner_loop::open() {
  epoll_.reset(::epoll_create1(EPOLL_CLOEXEC));
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.u64 = wake_id;
  if (!epoll_ || ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, queue_.wake.get(), &event) != 0)
    return io_error("cannot set up epoll", errno);
  return unit{};
}

void runner_loop::run() {
  std::array<epoll_event, 64> events{};
  for (;;) {
    const auto count = ::epoll_wait(epoll_.get(), events.data(), events.size(), wait_ms());
    for (int i = 0; i < count; ++i) {
      const auto id = events[static_cast<std::size_t>(i)].data.u64;
      if (id == wake_id)
        take_commands();
      else if (const auto found = jobs_.find(id); found != jobs_.end())
        hear(found->second);
    }
    report_ends();
    look_for_jobs();
    report_ends();
    watch_drivers();
    warm_.tidy();
    const auto usage = warm_.usage();
    queue_.warm_count = usage.count;
    queue_.warm_bytes = usage.bytes;
    supervisors_.tidy();
    if (is_stopping_)
      return;
  }
}

int runner_loop::wait_ms() const {
  auto until = std::min(supervisors_.next_tidy(), warm_.next_tidy());
  for (const auto id : unlinked_)
    until = std::min(until, jobs_.at(id).look_at);
  if (until == time_point::max())
    return -1;
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - clock::now()).count();
  return static_cast<int>(std::max<std::int64_t>(0, left));
}

std::string runner_loop::path_of(const std::string& step_uuid) const {
  return options_.runs_dir + "/" + step_uuid;
}

void runner_loop::take_commands() {
  std::uint64_t ignored = 0;
  [[maybe_unused]] const auto n = ::read(queue_.wake.get(), &ignored, sizeof ignored);
  std::vector<runner_command> commands;
  {
    const std::scoped_lock guard{queue_.mutex};
    commands.swap(queue_.commands);
    is_stopping_ = queue_.stopping;
  }
  for (auto& command : commands)
    std::visit([this](auto& one) { on(one); }, command);
  if (is_stopping_)
    wake_waiting_jobs();
}

void runner_loop::on(attach_job& command) {
  if (const auto known = ids_.find(command.step_uuid); known != ids_.end()) {
    if (const auto started = jobs_.at(known->second).started)
      on_event_(command.step_uuid, *started);
    return;
  }
  remember(command.step_uuid);
}

void runner_loop::on(terminate_job& command) {
  const auto known = ids_.find(command.step_uuid);
  if (known == ids_.end())
    return;
  auto& one = jobs_.at(known->second);
  one.terminate_grace = command.grace_ms;
  one.told_to_end = true;
  tell_termination(one);
}

/// The job is looked for unless it gets a link.
runner_loop::job& runner_loop::remember(const std::string& step_uuid) {
  const auto id = next_id_++;
  ids_[step_uuid] = id;
  auto& one = jobs_[id];
  one.step_uuid = step_uuid;
  one.look_at = clock::now();
  one.pause = first_pause;
  unlinked_.push_back(id);
  return one;
}

void runner_loop::end(job& one, job_result outcome) {
  const auto step_uuid = std::move(one.step_uuid);
  const auto id = ids_.at(step_uuid);
  if (one.supervisor > 0)
    supervisors_.expect_exit(one.supervisor);
  warm_.on_job_ended(one.warm);
  wake_waiting_jobs();
  parked_.remove(step_uuid);
  std::erase(unlinked_, id);
  ids_.erase(step_uuid);
  jobs_.erase(id);
  ended_.emplace_back(step_uuid, job_ended{std::move(outcome)});
}

void runner_loop::report_ends() {
  for (auto& [step_uuid, event] : ended_) {
    {
      // The place is free before the caller hears of it.
      const std::scoped_lock guard{queue_.mutex};
      queue_.active.erase(step_uuid);
    }
    on_event_(step_uuid, std::move(event));
  }
  ended_.clear();
}

} // namespace tutti::worker
