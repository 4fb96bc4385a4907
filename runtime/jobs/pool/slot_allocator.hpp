#pragma once

#include "runtime/jobs/pool/messages.hpp"
#include "runtime/jobs/reservation.hpp"

#include <map>

namespace tutti::jobs {

struct lane_summary;

} // namespace tutti::jobs

namespace tutti::jobs::pool {

slot_demand demand_of(lane_summary lane);

/// Whether a job with these needs may use the slot.
bool fits(const needs& what, const slot_grant& grant);

/// Grants the free slots of the executors that are connected to this member to the members where
/// jobs wait. No safety rests on it: an executor queues a job for which it has no slot.
class slot_allocator {
public:
  /// A grant that is neither used nor returned expires after this time.
  static constexpr std::int64_t grant_timeout_ms = 20'000;
  static constexpr std::int64_t demand_timeout_ms = 3000;
  /// Jobs of other members cost more messages, so they go first only if they are older by this.
  static constexpr std::int64_t locality_bonus_ms = 2000;

  explicit slot_allocator(node_no self) : self_(self) {}

  bool empty() const { return executors_.empty(); }

  /// Null unless it is connected.
  const executor_info* find(std::uint64_t executor) const;

  bool has_grants(std::uint64_t executor) const;

  std::vector<executor_info> list() const;

  /// Adds or updates an executor. Returns true if other members should hear of it soon.
  bool on_heartbeat(heartbeat beat);
  void remove(std::uint64_t executor);

  /// A request that may start the job was sent on the executor's link.
  void on_start_sent(std::uint64_t executor, const run_request& request);
  void on_job_ended(std::uint64_t executor, const std::string& step_uuid, std::int64_t now_ms);
  void release(std::uint64_t executor, std::uint64_t grant);

  void set_demand(node_no member, std::vector<slot_demand> lanes, std::int64_t now_ms);

  /// The jobs that wait at other members.
  std::vector<slot_demand> remote_demand() const;

  /// Reserves one slot for the most urgent demand that any executor can serve.
  std::optional<std::pair<node_no, slot_grant>> next_grant(std::int64_t now_ms,
                                                           engine::time_ms wall_now);

  void expire(std::int64_t now_ms);

private:
  struct open_grant {
    model::resources amounts{};
    std::int64_t deadline_ms = 0;
  };

  struct connected {
    executor_info info{};
    node_room room{}; ///< counts `jobs` and `grants`
    std::map<std::string, model::resources> jobs{};
    std::map<std::string, engine::job_share> shares{}; ///< of the jobs that this member has sent
    std::map<std::uint64_t, open_grant> grants{};
    reservation overdue{};
    std::uint64_t starts_sent = 0;
    std::uint64_t last_grant = 0;

    void recount();
  };

  struct member_demand {
    std::vector<slot_demand> reported{};
    std::vector<std::int64_t> ungranted{}; ///< by lane
    std::int64_t deadline_ms = 0;
  };

  void watch_overdue(engine::time_ms wall_now);
  /// An executor on which a reservation for the lane has come true; null if there is none.
  connected* reserved_for(const slot_demand& lane, engine::time_ms wall_now);
  bool has_room(const connected& executor, const slot_demand& lane, engine::time_ms wall_now) const;
  connected* least_loaded_for(const slot_demand& lane, engine::time_ms wall_now);
  std::int64_t load_of(const slot_demand& lane) const;
  slot_grant make_grant(connected& executor, const needs& what, bool is_for_oldest,
                        std::int64_t now_ms);
  /// Stops counting the jobs that are no longer in `executor.jobs`.
  void drop_shares(connected& executor);

  node_no self_;
  std::map<std::uint64_t, connected> executors_;
  std::map<node_no, member_demand> demand_;
  engine::slot_usage usage_; ///< the place of a hold is the id of its executor
  std::uint64_t last_grant_ = 0;
};

} // namespace tutti::jobs::pool
