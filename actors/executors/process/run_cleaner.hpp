#pragma once

#include "actors/background/background_task.hpp"
#include "actors/executors/process/process_runner.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace tutti::worker {

struct cleaner_options {
  /// Logs and results of ended attempts stay for this long; whole days count. With 0, none is deleted,
  /// not even on a full disk.
  std::function<std::int64_t()> keep_ms;
  std::function<std::int64_t()> now_ms;
  /// The free space that the store needs. With `keep_ms`, the oldest logs go before the disk gets
  /// that full.
  std::int64_t reserve_bytes = 0;
};

/// Puts away the run folders of attempts whose end is recorded, and removes them when they are too
/// old or the disk is short. Owns one thread, which sleeps unless there is work; it looks at the
/// free space every ten seconds and at the kept days once an hour. Any thread may call.
class run_cleaner final : public job_cleaner {
public:
  run_cleaner(std::shared_ptr<process_runner> runner, cleaner_options options);
  run_cleaner(const run_cleaner&) = delete;
  run_cleaner& operator=(const run_cleaner&) = delete;

  /// Stops. Work that takes more than another second is left: the folders stay where they are.
  ~run_cleaner() override;

  /// The end of the attempt is durable: its files go, its logs are put away. Over `waiting_max`
  /// attempts the folder stays as it is, and is put away within two days.
  void forget(std::string step_uuid) override;

  /// The attempt is deleted: all of its folder goes. Over `waiting_max` attempts it stays until it
  /// is too old.
  void erase(std::string step_uuid) override;

  /// Ends the thread. May be repeated.
  void stop();

  static constexpr std::size_t waiting_max = 100'000;

private:
  struct task {
    std::string step_uuid;
    bool erase = false;
  };

  void add(task what);
  void perform(const task& what);
  background_task::time_point step();
  std::chrono::seconds sweep(std::int64_t keep_ms);
  bool relieve_disk();
  bool perform_some();
  std::int64_t today() const;

  std::shared_ptr<process_runner> runner_;
  cleaner_options options_;
  std::mutex mutex_;
  std::deque<task> waiting_;
  /// Attempts whose logs went early since that was last logged.
  std::size_t dropped_count_ = 0;
  std::chrono::steady_clock::time_point next_warning_{};
  background_task::time_point next_sweep_{};
  background_task::time_point spares_until_{};
  std::optional<std::int64_t> looked_day_;
  std::int64_t swept_keep_ms_ = 0;
  background_task task_{"run-cleaner", [this](auto) { return step(); }};
};

} // namespace tutti::worker
