#pragma once

#include "storage/raft/raft_types.hpp"

#include <cstdint>
#include <deque>
#include <map>

namespace tutti::actors {

/// Decides how far the log of a group is cut: by count and by bytes, but not past what a member
/// needs that is catching up. Entries applied before the group was opened count with no bytes.
class log_retention {
public:
  /// See `group_settings`.
  struct limits {
    storage::log_index keep_entries = 0;
    std::uint64_t keep_bytes = 0;
    std::uint64_t catch_up_bytes_max = 0;
    std::uint64_t election_ticks = 0;
  };

  explicit log_retention(const limits& bounds) : limits_(bounds) {}

  void on_applied(storage::log_index index, std::uint64_t bytes);

  /// The log is gone up to `cut` and applied up to `applied`: up to where it is to go now.
  storage::log_index next_cut(storage::log_index cut, storage::log_index applied);

  // -- at a leader --------------------------------------------------------------------------------

  /// The member has the log up to `match`.
  void on_heard(raft::node_no member, storage::log_index match);

  void on_snapshot_sent(raft::node_no member, storage::log_index index);

  /// Nothing is kept for it until it is heard again.
  void forget(raft::node_no member) { followers_.erase(member); }

  void forget_all() { followers_.clear(); }

  void tick();

private:
  struct mark {
    storage::log_index index = 0;
    std::uint64_t total_bytes = 0; ///< of the entries up to `index`
  };

  struct follower {
    storage::log_index match = 0;
    storage::log_index snapshot = 0; ///< the newest one that it was sent
    std::uint64_t silent_ticks = 0;
  };

  /// The newest marked entry that is followed by at least `bytes`; 0 if there is none.
  storage::log_index followed_by(std::uint64_t bytes) const;

  limits limits_;
  std::uint64_t total_bytes_ = 0;
  std::deque<mark> marks_;
  std::map<raft::node_no, follower> followers_;
};

} // namespace tutti::actors
