#pragma once

#include "actors/api/api.hpp"
#include "storage/journal/shard_write.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace tutti::http {

enum class next_look : std::uint8_t {
  none,
  after_write,
  after_pause, ///< for what no row shows
};

/// A stream or a request that waits for news of one run, backfill or bulk action.
class run_follower {
public:
  virtual ~run_follower() = default;

  /// Reads, and tells the client. Looks follow one another.
  virtual next_look look() = 0;

  /// Called once a second, also during a look. True asks for a look without a write.
  virtual bool tick() = 0;
};

/// The rows that a follower reads.
struct follow_target {
  /// A write to a run or step of this instance leads to a look after the pause. May be empty.
  std::string instance{};
  /// A write of this row, which records the end, leads to a look immediately.
  std::string final_row{};
  std::vector<engine::shard_no> shards{};
  /// Is asked to report its end if this node has no replica of one of the shards.
  std::optional<engine::entity_id> run{};

  static follow_target of_run(const api_deps& deps, const engine::views::run_name& name);
  static follow_target of_step(const api_deps& deps, const engine::views::run_name& name,
                               const std::string& step_id);
};

/// Has followers look when this node applies a row of their run or of its steps. Those who sleep
/// share one timer. Any thread may use it.
///
/// Where writes do not show, followers look by time: after each pause if this node has no replica
/// of their shards, each second while it is not ready, and otherwise after 15 s of sleep.
class run_followers {
public:
  /// The first look comes immediately, and finds what was written since the caller's own read.
  /// Later looks are `pause` apart, except for the final row. Takes the follower until it is done.
  /// @pre `deps->changes` owns this object
  void add(std::shared_ptr<const api_deps> deps, follow_target target,
           std::chrono::milliseconds pause, std::shared_ptr<run_follower> who);

  void observe(const std::vector<storage::shard_write>& parts);

  /// Drops all followers, and takes no more.
  void close();

private:
  struct entry;
  using entry_ptr = std::shared_ptr<entry>;
  using by_key = std::multimap<std::string, entry_ptr, std::less<>>;

  void look(const entry_ptr& x);
  void end_pause(const entry_ptr& x, std::uint64_t look_count);
  void request_end(const entry_ptr& x);
  void plan_tick(const std::shared_ptr<const api_deps>& deps);
  void tick(const std::shared_ptr<const api_deps>& deps);

  // These need the lock.
  void plan_look(const entry_ptr& x);
  void wake(const entry_ptr& x);
  void skip_pause(const entry_ptr& x);
  void mark_changed(entry& x);

  std::mutex lock_;
  std::set<entry_ptr> all_;
  by_key by_final_row_;
  by_key unchanged_; ///< those for whom nothing was written since their last look began
  bool ticking_ = false;
  bool was_unready_ = false;
  bool closed_ = false;
};

} // namespace tutti::http
