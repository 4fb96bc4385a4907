#include "actors/executors/files/parked_uploads.hpp"

#include <algorithm>

namespace tutti::files {

namespace {

constexpr std::size_t parked_jobs_max = 10'000;
constexpr std::chrono::milliseconds parked_backoff_min{250};
constexpr std::chrono::milliseconds parked_backoff_max{5000};

} // namespace

bool parked_uploads::park(std::string job, clock::time_point deadline, task retry) {
  const std::scoped_lock guard{mutex_};
  if (stopping_ || entries_.size() >= parked_jobs_max || clock::now() >= deadline)
    return false;
  entries_.push_back({std::move(job), deadline, std::move(retry)});
  if (!thread_.joinable())
    thread_ = std::thread{[this] { run(); }};
  changed_.notify_all();
  return true;
}

void parked_uploads::wake(const std::string& job) {
  const std::scoped_lock guard{mutex_};
  release_if([&](const entry& parked) { return parked.job == job; });
}

void parked_uploads::stop() {
  {
    const std::scoped_lock guard{mutex_};
    stopping_ = true;
  }
  changed_.notify_all();
  if (thread_.joinable())
    thread_.join();
}

bool parked_uploads::is_parked(const std::string& job) const {
  return std::ranges::find(entries_, job, &entry::job) != entries_.end();
}

void parked_uploads::release_if(const std::function<bool(const entry&)>& is_due) {
  entries_.remove_if([&](entry& parked) {
    if (!is_due(parked))
      return false;
    call_aside_(std::move(parked.retry));
    return true;
  });
}

void parked_uploads::run() {
  auto backoff = parked_backoff_min;
  std::unique_lock guard{mutex_};
  for (;;) {
    if (entries_.empty())
      backoff = parked_backoff_min;
    changed_.wait(guard, [this] { return stopping_ || !entries_.empty(); });
    if (changed_.wait_for(guard, backoff, [this] { return stopping_; }))
      return;
    release_if([now = clock::now()](const entry& parked) { return parked.deadline <= now; });
    if (entries_.empty())
      continue;
    const auto probe = std::move(entries_.front());
    entries_.pop_front();
    guard.unlock();
    probe.retry();
    guard.lock();
    backoff = std::min(2 * backoff, parked_backoff_max);
    if (!is_parked(probe.job))
      release_if([](const entry&) { return true; });
  }
}

std::chrono::milliseconds storage_timeout_of(bool has_succeeded, std::int64_t configured_ms) {
  constexpr std::int64_t failed_job_max_ms = 60'000;
  return std::chrono::milliseconds{has_succeeded ? configured_ms
                                                 : std::min(configured_ms, failed_job_max_ms)};
}

} // namespace tutti::files
