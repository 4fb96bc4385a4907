#pragma once

#include "actors/executors/process/python/preload_choice.hpp"
#include "actors/executors/process/python/python_launcher.hpp"
#include "actors/executors/process/supervisor_process.hpp"

#include <optional>
#include <string>
#include <vector>

namespace tutti::worker {

/// Which warm parent a job gets.
struct warm_claim {
  /// Empty for a job that starts cold.
  std::string key{};
  module_list parent_modules{};
  module_list job_modules{};
  /// The job's libraries, for the branch that serves it; empty if its parent has no branches.
  module_list branch{};
  /// The libraries of the parent's recent jobs, joined by `with_module_list`.
  module_list parent_branches{};
  /// The parent's number in `busy_parents` while it runs this job; 0 if it is not listed there.
  std::uint64_t busy_number = 0;
  std::string session{};
  std::string run{};
  bool is_last_of_run = false;
};

/// A supervisor that has a warm parent and no job. Times are those of the steady clock.
struct idle_parent {
  supervisor_process process{};
  /// The claim of its last job. It has a session only while the fork of that session waits.
  warm_claim claim{};
  warm_state state{};
  std::int64_t used_ms = 0;
  std::int64_t created_ms = 0;
  /// Its recipe is unlikely to be used by another run.
  bool is_transient = false;
};

/// Keeps the idle warm parents within the bounds of the options.
class idle_parents {
public:
  /// @pre `options` outlives this object
  explicit idle_parents(const python_options& options) : options_(options) {}

  void add(idle_parent parent);

  const idle_parent* find_session(const std::string& session) const;

  bool has(const std::string& key) const;

  /// The module lists of the parents in `family` that have no session.
  std::vector<module_list> modules_of(const std::string& family) const;

  /// The parent without a session that has most of the claim's libraries, or null.
  const idle_parent* find_best(const warm_claim& claim) const;

  /// Takes the parent with the claim's session, or else the best one without a session. A parent
  /// with another run's session is taken only if that session has paused, or if there is no
  /// capacity for a new parent.
  std::optional<idle_parent> take(const warm_claim& claim, std::int64_t now_ms);

  /// Removes a parent while there are too many, or they have too much memory: first transient ones
  /// and duplicates, then the least recently used, and those with a session last.
  std::optional<idle_parent> take_excess();

  /// Removes the parents that are too old or were idle for too long, and ends idle sessions.
  std::vector<idle_parent> take_expired(std::int64_t now_ms);

  void end_sessions_of(const std::string& run);

  std::size_t size() const { return parents_.size(); }

  std::int64_t bytes() const;

private:
  using iterator = std::vector<idle_parent>::iterator;

  idle_parent extract(iterator parent);
  bool is_spare(iterator parent);

  const python_options& options_;
  std::vector<idle_parent> parents_; ///< least recently used first
};

} // namespace tutti::worker
