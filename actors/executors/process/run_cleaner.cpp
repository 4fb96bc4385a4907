#include "actors/executors/process/run_cleaner.hpp"

#include "runtime/base/log.hpp"

#include <chrono>
#include <utility>

namespace tutti::worker {

namespace {

constexpr std::int64_t day_ms = 24LL * 3600 * 1000;
constexpr std::size_t sweep_most = 200;
constexpr auto sweep_pause = std::chrono::hours{1};
constexpr auto disk_check_pause = std::chrono::seconds{10};
constexpr auto spares_idle_max = std::chrono::milliseconds{500};
constexpr auto cleaner_portion_time = std::chrono::milliseconds{100};

} // namespace

run_cleaner::run_cleaner(std::shared_ptr<process_runner> runner, cleaner_options options)
  : runner_(std::move(runner)),
    options_(std::move(options)) {
  task_.start();
}

run_cleaner::~run_cleaner() {
  stop();
}

void run_cleaner::stop() {
  using clock = background_task::clock;
  if (task_.is_stopping())
    return;
  task_.stop();
  for (const auto until = clock::now() + std::chrono::seconds{1}; clock::now() < until;)
    if (!perform_some())
      break;
  runner_->drop_spares();
}

void run_cleaner::forget(std::string step_uuid) {
  add({std::move(step_uuid), false});
}

void run_cleaner::erase(std::string step_uuid) {
  add({std::move(step_uuid), true});
}

void run_cleaner::add(task what) {
  {
    std::lock_guard guard{mutex_};
    if (waiting_.size() >= waiting_max)
      return;
    waiting_.push_back(std::move(what));
  }
  task_.wake();
}

std::int64_t run_cleaner::today() const {
  return options_.now_ms() / day_ms;
}

/// Returns the time until the next sweep.
std::chrono::seconds run_cleaner::sweep(std::int64_t keep_ms) {
  if (keep_ms == 0)
    return sweep_pause;
  auto more = runner_->remove_ended_before(today() - (keep_ms + day_ms - 1) / day_ms, sweep_most);
  if (!more)
    log::warning("old-runs-not-removed", {{"why", more.error().message}});
  return more && *more ? std::chrono::seconds{0} : sweep_pause;
}

void run_cleaner::perform(const task& what) {
  auto ok = what.erase ? runner_->erase(what.step_uuid)
                       : runner_->put_away(what.step_uuid, today());
  if (!ok)
    log::warning(what.erase ? "run-not-erased" : "run-not-put-away",
                 {{"step_uuid", what.step_uuid}, {"why", ok.error().message}});
}

/// True if more may have to go.
bool run_cleaner::relieve_disk() {
  const auto count = runner_->relieve_disk(options_.reserve_bytes);
  dropped_count_ += count;
  if (const auto now = std::chrono::steady_clock::now();
      dropped_count_ > 0 && now >= next_warning_) {
    log::warning("step-logs-dropped",
                 {{"attempts", std::to_string(std::exchange(dropped_count_, 0))},
                  {"why", "the disk is short of space or inodes"}});
    next_warning_ = now + std::chrono::minutes{1};
  }
  return count > 0;
}

/// Works for a short while. False if there was nothing to do.
bool run_cleaner::perform_some() {
  const auto until = std::chrono::steady_clock::now() + cleaner_portion_time;
  for (bool worked = false;; worked = true) {
    std::unique_lock lock{mutex_};
    if (waiting_.empty() || (worked && std::chrono::steady_clock::now() >= until))
      return worked;
    const auto next = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    perform(next);
  }
}

background_task::time_point run_cleaner::step() {
  // What a crash leaves is too fresh at the next start, and the one after that may be years away.
  if (const auto day = today(); std::exchange(looked_day_, day) != day)
    runner_->put_away_left(day);
  const auto worked = perform_some();
  const auto now = background_task::clock::now();
  if (worked)
    spares_until_ = now + spares_idle_max;
  else if (now >= spares_until_)
    runner_->drop_spares();
  const auto keep_ms = options_.keep_ms();
  if (std::exchange(swept_keep_ms_, keep_ms) != keep_ms || now >= next_sweep_)
    next_sweep_ = now + sweep(keep_ms);
  const auto until = keep_ms != 0 && relieve_disk()
                       ? now
                       : std::min(next_sweep_,
                                  now < spares_until_ ? spares_until_ : now + disk_check_pause);
  const std::lock_guard guard{mutex_};
  return waiting_.empty() ? until : now;
}

} // namespace tutti::worker
