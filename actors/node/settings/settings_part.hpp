#pragma once

#include "actors/background/background_task.hpp"
#include "actors/background/live_value.hpp"
#include "actors/node/settings/settings_records.hpp"
#include "config/settings/local_options.hpp"
#include "config/settings/problems.hpp"
#include "config/settings/rules.hpp"
#include "runtime/cluster/membership.hpp"
#include "runtime/params/defaults.hpp"

#include <condition_variable>
#include <mutex>

namespace tutti::actors {

class node;
struct cluster_seat;

enum class settings_phase : std::uint8_t {
  /// The node uses the values that it has saved, and has not read shard 0 yet.
  unconfirmed,
  confirmed,
  /// The node has started with outdated values that cannot change while it runs.
  needs_restart,
};

/// Reports the flags of a node to shard 0, and applies the settings of the cluster. Thread-safe.
class settings_part {
public:
  /// Starts from the file `settings`, or from what the node has received when it joined.
  /// @param seat null on a single node
  settings_part(node& owner, const config::node_options& own, std::uint64_t id,
                const cluster_seat* seat, config::local_options local);

  /// Call it once the node has its actors. `on_change` follows each change of `current` or
  /// `default_params`.
  void start(std::function<void()> on_change);
  void stop();

  /// The options in effect. The reference stays valid, but does not follow changes.
  const config::node_options& current() const { return *current_; }

  /// Those of this node's file, or else the cluster's. Null if there are none.
  const live_value<params::operator_defaults>& default_params() const { return default_params_; }

  /// Adds the adopted cluster settings to an error during startup, because one of them may be its
  /// cause.
  error explain(error failure) const;

  settings_phase phase() const { return phase_; }

  /// Waits while the phase is `unconfirmed`.
  settings_phase await_phase(std::chrono::milliseconds timeout);

  /// 0 if the node may delete by its retention settings and its clock. Otherwise, the time after
  /// which the caller should ask again.
  std::int64_t retention_delay_ms() const;

  /// The logs from before this time have outlived `step-log-retention`; 0 if none has.
  std::int64_t step_log_cutoff_time() const;

  /// As last read.
  config::settings_state state() const;

  /// For `cluster_seat::settings` of a new member. Fails until this node has reported its flags.
  result<std::string> for_new_member() const;

  // The following functions may wait for shard 0.

  std::vector<config::settings_problem> problems() const;
  result<cluster::membership> read_membership() const;
  status refresh();
  status change(const config::settings_change& request);

private:
  /// What can be polled cheaply to detect that a refresh is needed: the version of the settings,
  /// the number of members, and the IDs of this node's keys for secrets.
  using fingerprint = std::tuple<std::int64_t, std::size_t, std::vector<std::string>>;

  background_task::time_point step(background_task::time_point now);
  fingerprint local_fingerprint() const;
  std::vector<std::string> own_key_ids() const;
  const engine::row_reader& system_rows() const;
  void add_own_flags(config::settings_state& state) const;
  /// Reads the settings from shard 0, adds this node's report and the `request` (null for a plain
  /// refresh), stores the result and applies it. Repeats `try_synchronize` after a conflict.
  status synchronize(const config::settings_change* request);
  status try_synchronize(const config::settings_change* request);
  /// Writes the differences to shard 0. Fails with `conflict` if `before` is outdated.
  status store(const stored_settings& before, const config::settings_state& after);
  void apply(config::settings_state& state);
  /// Returns whether they have changed.
  bool adopt_default_params(const config::settings_state& state);
  /// Writes the local copy from which the next start of the node reads its settings.
  void save(const config::settings_state& state);
  /// Leaves the phase `unconfirmed`, for `confirmed` or `needs_restart`.
  void confirm();

  node& node_;
  const std::uint64_t id_;
  const bool is_member_;
  const std::filesystem::path directory_;
  const config::option_values flags_;
  const config::local_options local_;
  std::unique_ptr<engine::row_reader> local_rows_;
  std::function<void()> on_change_;
  live_value<config::node_options> current_;
  live_value<params::operator_defaults> default_params_;
  std::atomic<settings_phase> phase_{settings_phase::unconfirmed};
  std::atomic<std::int64_t> retention_delay_ms_{0};
  std::atomic<bool> has_reported_{false};

  std::timed_mutex synchronization_; ///< guards the next two, and changes of the live values
  std::string default_params_text_;
  std::optional<config::settings_state> saved_;

  mutable std::mutex mutex_; ///< guards `state_` and changes of `phase_`
  std::condition_variable phase_changed_;
  config::settings_state state_;

  /// The fingerprint at the last refresh. Only the task uses this field and the next two.
  fingerprint seen_;
  background_task::time_point next_refresh_{};
  std::chrono::milliseconds backoff_{};
  background_task task_{"settings", [this](auto now) { return step(now); }};
};

} // namespace tutti::actors
