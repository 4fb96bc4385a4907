#pragma once

#include "actors/background/background_task.hpp"
#include "actors/security/audit/audit_budget.hpp"
#include "runtime/base/error.hpp"
#include "runtime/engine/messages/audit.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>

namespace tutti::actors {

struct audit_limits {
  std::int64_t retention_ms = 0; ///< 0: unlimited
  std::int64_t max_bytes = 0;
  bool may_delete = true;
};

struct audit_deps {
  /// Commits a batch. Calls back once, on any thread, with the number of old entries that the size
  /// limit has evicted.
  std::function<void(const engine::append_audit&, std::function<void(result<std::int64_t>)>)>
    store{};
  std::function<engine::time_ms()> now{};
  std::uint64_t node = 0;
  std::function<audit_limits()> limits{};
};

/// Whether an entry is charged to its caller's `audit_budget`, and only counted beyond it.
enum class audit_charge : std::uint8_t {
  budgeted,
  exempt,
};

/// Gathers the audit entries of a node, and stores them in batches from a thread that begins with
/// the first entry. What has no room is counted in an entry of its own. Any thread may use it.
class audit_log {
public:
  explicit audit_log(audit_deps deps)
    : deps_(std::move(deps)),
      budget_(deps_.limits().max_bytes, deps_.limits().retention_ms) {}

  audit_log(const audit_log&) = delete;
  audit_log& operator=(const audit_log&) = delete;
  ~audit_log();

  /// Sets the time of the entry. Never waits. `then` is called once, on any thread: when the entry
  /// is stored, or as soon as it is known that the log cannot be written in time.
  void add(engine::audit_entry entry, audit_charge charge = audit_charge::budgeted,
           std::function<void()> then = {});

  /// Waits until all that was added is stored, for three seconds at most.
  void flush();

  /// After it `store` is not called any more. From one thread.
  void stop();

  std::int64_t retention_ms() const { return deps_.limits().retention_ms; }

  /// Entries that were only counted.
  std::int64_t omitted_total() const { return omitted_total_; }

  /// Entries that this node's writes have pushed out of the full log before their retention ended.
  std::int64_t evicted_total() const { return evicted_total_; }

private:
  bool take(engine::audit_entry entry, audit_charge charge);
  bool fits_budget(const engine::audit_entry& entry);
  void count_over_budget(const std::string& user);
  void note_evicted(std::int64_t count);
  bool has_gap() const;
  void release(std::int64_t up_to, std::unique_lock<std::mutex>& guard);
  bool admits_refusal(const engine::audit_entry& entry);
  void enqueue(engine::audit_entry entry);
  void enqueue_gap();
  background_task::time_point step(background_task::time_point now);
  engine::append_audit take_batch();
  bool store(const engine::append_audit& batch);

  audit_deps deps_;
  audit_budget budget_;
  std::atomic<std::int64_t> omitted_total_{0};
  std::atomic<std::int64_t> evicted_total_{0};
  std::mutex lock_;
  std::condition_variable stored_changed_;
  std::deque<engine::audit_entry> queue_;
  std::size_t queue_bytes_ = 0;
  std::int64_t queued_ = 0; ///< entries ever queued
  std::int64_t stored_ = 0;
  std::int64_t awaited_ = 0; ///< somebody waits for `stored_` to reach it
  /// What is to be called when `stored_` has reached a number.
  std::deque<std::pair<std::int64_t, std::function<void()>>> waiting_;
  bool delayed_ = false; ///< the present batch is overdue, so nobody waits for it
  std::int64_t overflowed_ = 0;
  std::int64_t surplus_refusals_ = 0;
  std::int64_t minute_ = 0;
  std::map<std::string, std::int64_t> refusals_;    ///< in this minute, by user
  std::map<std::string, std::int64_t> over_budget_; ///< since the last gap entry, by user
  std::chrono::steady_clock::time_point next_eviction_warning_{};
  std::optional<result<std::int64_t>> answer_; ///< only for the task
  std::chrono::seconds gap_pause_{};           ///< 0 before the first step
  background_task::time_point gap_due_{};
  background_task::time_point next_batch_{}; ///< unless it is full or awaited
  background_task task_{"audit", [this](auto now) { return step(now); }};
};

} // namespace tutti::actors
