#pragma once

#include "runtime/cluster/clocks.hpp"
#include "runtime/cluster/connectivity.hpp"
#include "runtime/cluster/placement.hpp"

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// The health of a cluster, in numbers and in sentences for its operator. `status`, `why`,
/// `doctor`, the web UI and the admin shell all show what these functions make of one poll.
namespace tutti::cluster {

/// `reachable` means that the member has responded to the poll.
struct observed_member : node_view {
  std::string address{};
  /// It has a link to the polling node. If it is not `reachable` too, it is only slow.
  bool is_linked = true;
  std::int64_t agreed_silence_ms = 0; ///< for a majority of the members; 0 without one
  bool lacks_blob_store = false;
  /// The causes of `read_only` and `lacks_blob_store`. Only the polling node knows its own.
  std::string disk_error{};
  std::string blob_store_error{};
  clock_status clock{};
  std::string low_disk_space{}; ///< what is left, if its disk is filling up
};

struct observed_executor {
  std::uint64_t id = 0; ///< 0 if it is lost
  std::string name{};
  std::string address{};
  std::string fault{}; ///< why it gets no steps
  std::uint64_t running = 0;
  std::optional<std::int64_t> lost_ms{}; ///< how long ago it was lost without a drain
};

/// The result of one poll. A single node is a cluster of one member, without shards.
struct observation {
  std::vector<observed_member> members{};
  std::vector<shard_view> shards{}; ///< those that have a leader
  /// The other shards, with their voters if a reachable member has a replica.
  std::map<shard_no, std::vector<node_no>> leaderless{};
  std::vector<broken_link> broken_links{};
  std::optional<std::vector<observed_executor>> executors{}; ///< absent if they are not known
  placement_rules rules{};
  std::int64_t lease_ms = 0; ///< the setting `executor-lease`
};

/// Shards without a leader that wait for the same nodes.
struct outage {
  std::vector<shard_no> shards;
  std::vector<node_no> nodes; ///< unreachable, and with a replica of these shards
  /// How many of `nodes` must return. 0: no reachable node has a replica, so the replicas are not
  /// known and `nodes` are all unreachable ones.
  std::size_t needed = 0;
};

/// A fault that needs an operator.
struct problem {
  std::string_view kind{};  ///< as in `GET /attention`
  std::string_view check{}; ///< the name in `tutti admin doctor`; empty if that leaves it out
  std::string subject{};
  std::string message{};
  std::string remedy{};
  std::string_view command = "tutti cluster status"; ///< shows more
  std::int64_t age_ms = 0;                           ///< 0: not known

  std::string text() const { return remedy.empty() ? message : message + ": " + remedy; }
};

struct health {
  std::size_t replicas_wanted = 0;
  /// The current replicas of the shard that has the fewest: those that are reachable, writable and
  /// caught up. 0 if no shard has a leader that could report them.
  std::size_t copies_min = 0;
  /// How many more members, whichever they are, can fail now without stopping anything.
  std::size_t losses_tolerated = 0;
  /// The shards with fewer current replicas than they should have.
  std::vector<shard_no> incomplete;
  /// The shards whose leader does not serve them until its clock is verified.
  std::vector<shard_no> waiting_for_clock;
  std::vector<outage> outages;
  std::vector<problem> problems;  ///< the worst first
  std::vector<std::string> risks; ///< nothing has failed, but a failure would cost much
};

health assess_health(const observation& seen);

/// `leaving`, `unreachable`, `read-only`, `wrong-clock`, or else the member's mode.
std::string_view state_of(const observed_member& member);

std::string_view name_of(node_mode mode);

/// `available`, `under-replicated`, `waiting for clock`, or which nodes must return for a quorum.
/// An election does not show here.
std::string state_of(shard_no shard, const health& cluster);

/// The member or executor that has a job, and has disappeared.
struct lost_host {
  std::string name{};
  std::int64_t lease_ms = 0;
  std::optional<std::int64_t> remaining_ms{}; ///< of the lease; absent while it does not run out
};

/// `job_lease_ms` is the lease that the attempt has recorded.
std::optional<lost_host> find_lost_member(const observation& seen, node_no node,
                                          std::int64_t job_lease_ms);
std::optional<lost_host> find_lost_executor(const observation& seen, std::uint64_t id,
                                            const std::string& name, std::int64_t job_lease_ms);

/// A warning if the nodes that are leaving would leave too few for all replicas; otherwise empty.
std::string removal_warning(const std::vector<node_view>& nodes, const placement_rules& rules);

} // namespace tutti::cluster
