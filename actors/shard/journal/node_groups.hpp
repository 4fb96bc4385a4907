#pragma once

#include "actors/shard/journal/shard_group.hpp"
#include "runtime/cluster/load_average.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

namespace tutti::actors {

/// All groups of a node. Gathers what they want written into rounds, so that one batch and one sync
/// serve all of them. Knows neither threads nor clocks: whoever owns it performs the rounds, in
/// order, and says so.
///
/// A group that fails is opened again from the disk; if that happens without end, it stays closed.
class node_groups {
public:
  /// `listener` outlives it.
  node_groups(std::shared_ptr<storage::node_store> store, group_settings settings,
              group_listener& listener);

  // -- input
  // ---------------------------------------------------------------------------------------

  /// Whoever uses the shard is there, with no memory of it: opens its group, or opens it again.
  /// Told by `on_lead`, if this node leads.
  void join(storage::shard_id shard);

  /// The keeper could not read the rows of the shard, which is led here in `term`. Another voter
  /// gets the lead; if there is none, this node leads again after a pause that grows.
  void cannot_serve(storage::shard_id shard, storage::term_no term, ec why);

  void propose(wire::proposal what);

  void step(const wire::raft_mail& what);

  /// Time passes for those who need it.
  void tick();

  /// Another node can be heard, or not any more. Before the first word nobody can.
  void see_peer(raft::node_no node, bool up);

  void take_rest(const wire::rest_word& what);

  /// Groups that rest under a leader that does not know of it hear of time again. The rows of those
  /// go that have lost their place here.
  void check_leads(const wire::leads_told& what);

  void report_picture(const wire::picture_sent& what);

  /// Where rows as new as now can be read.
  enum class read_place : std::uint8_t {
    here,      ///< at once
    later,     ///< here, when `on_read` says so
    at_leader, ///< here, when the entry is applied that the leader names: `wait_applied`
    elsewhere, ///< this node has no full copy
  };

  /// `ec::unavailable` if it cannot be said now; ask again.
  result<read_place> read_index(storage::shard_id shard, std::string_view context);

  void wait_applied(storage::shard_id shard, storage::log_index index, std::string context);

  /// The node that leads a shard, as its replica here has heard; 0 if nobody is known.
  raft::node_no leader_of(storage::shard_id shard);

  /// Changes members or the lead of a shard that is led here, or forgets a copy that cannot be
  /// used; else nothing.
  void move(const cluster::move& what);

  /// The shards that are led here, and those that were given up. Looked at now and then, also where
  /// nobody asks, the load of all is known to whoever leads next.
  wire::shards_here look(std::int64_t now_ms);

  /// The disk failed: until `resume` no group is open. Whoever leads is told to step down.
  void halt(const error& why);

  void resume();

  // -- output
  // --------------------------------------------------------------------------------------

  struct round {
    std::uint64_t number = 0;
    disk_work work;

    /// It holds one snapshot, and may be performed beside other rounds, in any order with them.
    bool installs() const { return !work.pictures.empty(); }
  };

  /// The next round, if there is anything to do; ask again after each. Fails if the disk does.
  result<std::optional<round>> gather();

  /// The oldest round that installs nothing is performed, except for shards that were refused; or
  /// it failed, and `halt` was called.
  void written(const std::vector<storage::shard_id>& refused = {});

  /// The same for the oldest round that installs.
  void installed(const std::vector<storage::shard_id>& refused);

  // -- status
  // --------------------------------------------------------------------------------------

  /// Some group has to hear of time.
  bool needs_ticks() const;

  /// The group of a shard, if it is open.
  shard_group* find(storage::shard_id shard);

  /// The lowest shard that anybody joined.
  std::optional<storage::shard_id> first_shard() const;

private:
  struct place {
    std::unique_ptr<shard_group> group;
    /// Counts the groups that were here: a round may outlive one.
    std::uint64_t generation = 0;
    std::size_t rounds = 0;
    cluster::load_average load{};
    int failures = 0;
    bool left = false; ///< this node is no member any more: the rows are to go
    /// The copy cannot be used, as when an older folder was put back: others know what this node
    /// promised, and it does not. Whoever looks after copies sees to it that it is filled anew.
    bool lost = false;
    /// Recent leads in which the rows could not be read, and when `look` first saw the newest.
    std::uint32_t failed_leads = 0;
    std::optional<std::int64_t> failed_lead_ms;
    /// It is reported as lost, but votes until it has left the group: its log is good, and another
    /// copy may be unreadable too.
    bool unreadable = false;
    bool due = false;
    bool touched = false;
  };

  struct part {
    storage::shard_id shard = 0;
    std::uint64_t generation = 0;
  };

  static void expire_failed_leads(place& at, std::int64_t now_ms);
  void forget(storage::shard_id shard);
  void erase_copy(storage::shard_id shard, place& at);
  void touch(storage::shard_id shard, place& at);
  void drop(place& at, const error& why);
  void open_later(storage::shard_id shard, place& at);
  void broken(storage::shard_id shard, place& at, const error& why);
  void check(storage::shard_id shard, place& at, const status& outcome);
  status open_due();
  std::optional<round> next_install();
  void gather_drops(disk_work& out, std::vector<part>& parts);
  void gather_touched(disk_work& out, std::vector<part>& parts);
  void conclude(part done, const std::vector<storage::shard_id>& refused);
  status begin_all(const std::vector<storage::shard_id>& shards);
  void open(storage::shard_id shard, place& at);

  std::shared_ptr<storage::node_store> store_;
  group_settings settings_;
  group_listener& listener_;
  std::map<storage::shard_id, place> places_;
  std::set<raft::node_no> up_; ///< others that can be heard
  std::vector<storage::shard_id> touched_;
  std::vector<storage::shard_id> due_;
  std::deque<std::vector<part>> rounds_;
  std::set<storage::shard_id> installs_due_;
  std::deque<part> installs_;
  std::uint64_t round_count_ = 0;
  std::optional<error> halted_;
};

} // namespace tutti::actors
