#pragma once

#include "runtime/engine/trigger/state.hpp"
#include "runtime/engine/views/partitions/run_inputs.hpp"

#include <deque>

namespace tutti::engine::views::survey {

/// The instances of a workflow that do the same work, represented by their latest successful run.
struct partition_job {
  std::optional<known_run> success{};
  std::vector<run_input> inputs{}; ///< of that run
  std::string key{};
  bool is_active = false; ///< one of the instances is queued or running
  time_ms last_create_time = 0;

  bool is_evaluated = false;
  /// The inputs that were announced again, or whose producers are stale.
  json::array causes{};
  std::vector<const partition_job*> stale_producers{};
  bool expects_trigger = false; ///< a trigger is about to start it

  bool is_stale() const { return !causes.empty(); }

  bool is_running() const { return is_active || expects_trigger; }
};

/// Decides which runs are stale. It reads the newest instances of each workflow once.
class staleness {
public:
  staleness(reader& read, event_finder& events, time_ms now)
    : read_(read),
      events_(events),
      now_(now) {}

  /// Oldest first.
  std::vector<const partition_job*> stale_jobs(const std::string& workflow_id);

  /// Null unless a stale run has announced the event.
  const partition_job* stale_producer(const stored_signal& event);

  /// Whether older instances were left out.
  bool incomplete() const { return incomplete_; }

private:
  struct workflow_jobs {
    std::deque<partition_job> jobs{};
    std::map<std::int64_t, partition_job*> by_instance{};
    triggers_memory triggers{};
  };

  workflow_jobs& jobs_of(const std::string& workflow_id);
  void load(const std::string& workflow_id, workflow_jobs& all);
  std::optional<known_run> last_success(const known_run& latest);
  partition_job* job_of(const stored_signal& event);
  void evaluate(partition_job& job);
  void evaluate_input(partition_job& job, const run_input& input);
  bool will_trigger(const partition_job& job, const stored_signal& event);

  reader& read_;
  event_finder& events_;
  time_ms now_;
  std::map<std::string, workflow_jobs> workflows_;
  std::size_t instances_left_ = 10'000;
  int depth_ = 0;
  bool incomplete_ = false;
};

} // namespace tutti::engine::views::survey
