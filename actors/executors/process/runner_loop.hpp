#pragma once

#include "actors/executors/process/process_runner.hpp"
#include "actors/executors/process/python/warm_pool.hpp"
#include "actors/executors/process/run_folder.hpp"
#include "actors/executors/process/runner_queue.hpp"
#include "actors/executors/process/step_files.hpp"
#include "actors/executors/process/supervisor_pool.hpp"

#include <sys/types.h>

#include <chrono>
#include <deque>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

namespace tutti::worker {

/// What the runner's thread does: starts supervisors, talks to them, and judges what became
/// of jobs without one. An error of the disk is no verdict: the job is looked for again.
class runner_loop {
public:
  /// @pre the references outlive the loop
  runner_loop(const runner_options& options, runner_queue& queue, event_sink on_event);

  status open();

  /// Returns when the queue says that the runner stops.
  void run();

private:
  using clock = std::chrono::steady_clock;
  using time_point = clock::time_point;

  struct job {
    std::string step_uuid;
    /// The talk with the supervisor; without it, the job is looked for at `look_at`.
    unique_fd link{};
    std::string received{};
    std::optional<job_started> started{};
    /// A request that the supervisor has not been told yet.
    std::optional<std::int64_t> terminate_grace{};
    /// Our child, to be reaped when the link breaks; -1 if somebody else's.
    pid_t supervisor = -1;
    /// This runner was asked to start it, so a job that never was is refused, not lost.
    bool launched = false;
    /// Until a supervisor is started for it, or `begin_by` has passed.
    std::optional<job_spec> unstarted{};
    time_point begin_by{};
    /// Why this runner could not start it.
    std::string refusal{};
    bool told_to_end = false;
    warm_claim warm{};
    /// Set while it waits for a busy warm parent.
    std::optional<busy_parents::waiting_job> waiting{};
    /// Since when each look has failed.
    std::optional<time_point> unreadable_since{};
    time_point look_at{};
    std::chrono::milliseconds pause{};
  };

  /// A result that a supervisor handed over because the disk refused it.
  struct unstored_result {
    std::string step_uuid;
    std::string text;
  };

  /// Before the next look for a job without a link; it doubles with each.
  static constexpr std::chrono::milliseconds first_pause{2};

  // runner_loop.cpp
  int wait_ms() const;
  std::string path_of(const std::string& step_uuid) const;
  void take_commands();
  void on(attach_job& command);
  void on(terminate_job& command);
  job& remember(const std::string& step_uuid);
  void end(job& one, job_result outcome);
  void report_ends();

  // runner_launches.cpp
  void on(launch_job& command);
  bool try_to_begin(job& one);
  bool waits_for_parent(job& one, const job_spec& spec);
  void wake_waiting_jobs();
  status publish_folder(const job_spec& spec);
  result<bool> prepare_folder(const job_spec& spec);
  status begin(job& one, job_spec& spec);

  // runner_links.cpp
  void adopt_link(job& one, unique_fd link);
  void tell_termination(job& one);
  void on(keep_jobs& command);
  void on(confirm_report& command);
  void hear(job& one);
  void take_line(job& one, std::string_view line);
  void keep_unstored(const std::string& step_uuid, std::string text);
  void take_end(job& one, bool idle, const std::optional<warm_state>& warm);
  void lose_link(job& one);

  // runner_drivers.cpp
  void park(job& driver, std::int64_t bytes);
  void evict(job& driver, const char* marker);
  void set_parked(job& driver, bool is_parked);
  void watch_drivers();

  // runner_verdicts.cpp
  void look_for_jobs();
  void look(job& one);
  status inspect(job& one);
  result<run_folder> find_or_create(const std::string& step_uuid) const;
  status end_from_pack(job& one);
  void on_unreadable(job& one, const error& why);
  status judge(job& one, const run_folder& folder);
  result<job_report> deduce(const job& one, const run_folder& folder) const;
  void refuse(job& one);
  result<job_report> stored_report(const job& one, const run_folder& folder) const;
  status deliver(job& one, const run_folder& folder, const job_report& report);

  const runner_options& options_;
  runner_queue& queue_;
  event_sink on_event_;
  unique_fd epoll_;
  supervisor_pool supervisors_;
  python_launcher python_;
  warm_pool warm_;
  parked_drivers parked_{options_.parked_max};
  bool is_draining_ = false;
  bool is_stopping_ = false;
  std::unordered_map<std::string, std::uint64_t> ids_;
  std::unordered_map<std::uint64_t, job> jobs_;
  std::uint64_t next_id_ = 1;
  /// Ends that are reported as soon as no lock is held.
  std::vector<std::pair<std::string, job_ended>> ended_;
  /// Jobs without a link.
  std::vector<std::uint64_t> unlinked_;
  /// The newest ones. The journal is on the same disk, so their steps are likely to ask again.
  std::deque<unstored_result> unstored_;
  std::size_t unstored_bytes_ = 0;
};

} // namespace tutti::worker
