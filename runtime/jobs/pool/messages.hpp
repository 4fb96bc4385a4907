#pragma once

#include "runtime/engine/bookkeeping/share/slot_usage.hpp"
#include "runtime/jobs/order.hpp"
#include "runtime/jobs/room.hpp"
#include "runtime/model/jobs/executor_job.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

/// The protocol between members, which store shards, and executor nodes, which only run processes
/// (decision 51). Each executor is connected to one member, and reports its slots and jobs in
/// heartbeats. Members exchange their rosters and their *demand*, and the executor's member
/// *grants* a free slot to the member whose job should go next. That member sends a `run_request`,
/// and `job_report`s return to the leader of the step.
///
/// Any frame may be lost: its sender repeats what matters, and heartbeats and demand replace
/// earlier reports. Nodes of different releases exchange these frames, so only append fields and
/// alternatives.
namespace tutti::jobs::pool {

using model::field;

/// An executor, as it describes itself in heartbeats and as rosters list it.
struct executor_info {
  model::executor_ref ref{};
  std::string version{};
  std::vector<std::string> labels{};
  std::uint64_t slots = 0;
  std::int64_t memory_mb = 0;
  bool draining = false;
  engine::time_ms start_time = 0;
  /// Why it cannot run steps now, such as a full disk. It is then also `draining`, which members of
  /// all releases respect.
  std::string problem{};
  /// The encoded `engine::pod_grant` of an executor pod. Its member replaces it with `is_pod`.
  std::string pod_grant{};
  /// Counts the connections of this session. 0 before protocol 5.
  std::uint64_t connection_count = 0;
  /// Its idle warm Python interpreters. 0 before protocol 5.
  std::uint64_t warm_count = 0;
  std::uint64_t warm_bytes = 0;
  /// None before protocol 5, so that such an executor gets no job that reserves them.
  std::int64_t cpu_millis = 0;
  gpu_numbers gpus{};
  // The member that it is connected to fills in the rest.
  node_no node = 0;
  std::uint64_t link = 0;
  std::string address{};
  std::uint64_t running = 0;
  std::int64_t memory_used_mb = 0;
  bool is_pod = false; ///< it runs one job, and offers no slots
  std::int64_t cpu_millis_used = 0;
  std::int64_t gpus_used = 0;

  model::resources capacity() const { return {cpu_millis, memory_mb, std::ssize(gpus)}; }

  model::resources used() const { return {cpu_millis_used, memory_used_mb, gpus_used}; }

  template <class Self = executor_info>
  static constexpr auto fields() {
    return field_list(
      field(1, "ref", &Self::ref), field(2, "version", &Self::version),
      field(3, "labels", &Self::labels), field(4, "slots", &Self::slots),
      field(5, "memory_mb", &Self::memory_mb), field(6, "draining", &Self::draining),
      field(7, "start_time", &Self::start_time), field(8, "node", &Self::node),
      field(9, "link", &Self::link), field(10, "address", &Self::address),
      field(11, "running", &Self::running), field(680, "pod_grant", &Self::pod_grant),
      field(681, "is_pod", &Self::is_pod), field(12, "memory_used_mb", &Self::memory_used_mb),
      field(590, "problem", &Self::problem),
      field(591, "connection_count", &Self::connection_count),
      field(600, "warm_count", &Self::warm_count), field(601, "warm_bytes", &Self::warm_bytes),
      field(820, "cpu_millis", &Self::cpu_millis), field(821, "gpus", &Self::gpus),
      field(822, "cpu_millis_used", &Self::cpu_millis_used),
      field(823, "gpus_used", &Self::gpus_used));
  }
};

/// A *lane*: the jobs with the same needs that wait at one member.
struct slot_demand {
  needs what{};
  std::int64_t count = 0;
  engine::time_ms since = 0; ///< when the oldest job started to wait
  std::int64_t priority = 0; ///< the highest among the jobs
  /// The priority, owner and weight of the first job of each class, where a *class* is a priority
  /// and an owner. At most 32, the highest priority first. Empty before protocol 5.
  std::vector<engine::job_share> shares{};
  /// When the first job becomes overdue, and may get capacity reserved.
  engine::time_ms promote_time = 0;

  bool operator==(const slot_demand&) const = default;

  template <class Self = slot_demand>
  static constexpr auto fields() {
    return field_list(field(1, "what", &Self::what), field(2, "count", &Self::count),
                      field(3, "since", &Self::since), field(4, "priority", &Self::priority),
                      field(550, "shares", &Self::shares),
                      field(551, "promote_time", &Self::promote_time));
  }
};

/// A slot that is reserved for one job of a member.
struct slot_grant {
  std::uint64_t number = 0;
  model::executor_ref executor{};
  /// The labels of the executor, the reserved resources, and whether only a hook may use it.
  needs offers{};
  engine::slot_usage usage{}; ///< the running jobs of all executors of the sender
  bool is_for_oldest = false; ///< the slot was reserved for an overdue job

  template <class Self = slot_grant>
  static constexpr auto fields() {
    return field_list(field(1, "number", &Self::number), field(2, "executor", &Self::executor),
                      field(3, "offers", &Self::offers), field(550, "usage", &Self::usage),
                      field(551, "is_for_oldest", &Self::is_for_oldest));
  }
};

// -- between members ------------------------------------------------------------------------------

/// The executors that are connected to the sender.
struct roster {
  std::vector<executor_info> executors{};

  template <class Self = roster>
  static constexpr auto fields() {
    return field_list(field(1, "executors", &Self::executors));
  }
};

/// The jobs that wait at the sender. Replaces its earlier report.
struct demand_report {
  std::vector<slot_demand> lanes{};
  std::vector<slot_grant> unused{}; ///< grants that the sender returns

  template <class Self = demand_report>
  static constexpr auto fields() {
    return field_list(field(1, "lanes", &Self::lanes), field(2, "unused", &Self::unused));
  }
};

struct grant_batch {
  std::vector<slot_grant> grants{};

  template <class Self = grant_batch>
  static constexpr auto fields() {
    return field_list(field(1, "grants", &Self::grants));
  }
};

// -- to an executor -------------------------------------------------------------------------------

/// `engine::credentials`, or why there are none. Never stored or logged.
struct job_credentials {
  ordered_map<std::string> variables{};
  ordered_map<std::string> files{};
  std::vector<std::string> masked{};
  std::vector<std::string> masked_names{};
  ordered_map<std::string> defaults{};
  std::string failure{};
  std::string failure_reason{};
  /// The step may reach the API through its executor. Always set; executors of 0.6.0 require it.
  bool allows_relay = false;

  template <class Self = job_credentials>
  static constexpr auto fields() {
    return field_list(field(1, "variables", &Self::variables), field(2, "files", &Self::files),
                      field(3, "masked", &Self::masked),
                      field(4, "masked_names", &Self::masked_names),
                      field(5, "defaults", &Self::defaults), field(6, "failure", &Self::failure),
                      field(7, "failure_reason", &Self::failure_reason),
                      field(590, "allows_relay", &Self::allows_relay));
  }
};

/// Starts a job, or asks for its state. Safe to repeat; the response is a `job_report`.
struct run_request {
  launch_order order{};
  /// The *session* identifies one process of the executor. Only that process may start the job, so
  /// a restarted executor does not run it a second time. 0 = the request only asks for the job's
  /// state.
  std::uint64_t session = 0;
  bool stop = false;
  std::uint64_t grant = 0;       ///< the number of the `slot_grant` that it uses
  job_credentials credentials{}; ///< added by the member that the executor is connected to

  template <class Self = run_request>
  static constexpr auto fields() {
    return field_list(field(1, "order", &Self::order), field(2, "session", &Self::session),
                      field(3, "stop", &Self::stop), field(4, "grant", &Self::grant),
                      field(5, "credentials", &Self::credentials));
  }
};

/// The end of the attempt is committed, so the executor no longer has to keep the job's result.
struct forget_request {
  std::string step_uuid{};

  template <class Self = forget_request>
  static constexpr auto fields() {
    return field_list(field(1, "step_uuid", &Self::step_uuid));
  }
};

/// Confirms that the step has committed the external ID that the job reported with the number
/// `seq`.
struct confirm_request {
  std::string step_uuid{};
  std::int64_t seq = 0;

  template <class Self = confirm_request>
  static constexpr auto fields() {
    return field_list(field(1, "step_uuid", &Self::step_uuid), field(2, "seq", &Self::seq));
  }
};

struct drain_request {
  bool draining = false;

  template <class Self = drain_request>
  static constexpr auto fields() {
    return field_list(field(1, "draining", &Self::draining));
  }
};

struct log_request {
  node_no node = 0; ///< gets the response
  std::uint64_t number = 0;
  std::string step_uuid{};
  bool of_stderr = false;
  std::int64_t offset = 0;
  std::int64_t limit = 0;

  template <class Self = log_request>
  static constexpr auto fields() {
    return field_list(field(1, "node", &Self::node), field(2, "number", &Self::number),
                      field(3, "step_uuid", &Self::step_uuid),
                      field(4, "of_stderr", &Self::of_stderr), field(5, "offset", &Self::offset),
                      field(6, "limit", &Self::limit));
  }
};

/// Renews the *leases* of the executor's jobs: how long they may keep running without contact to
/// the cluster. Only a member that reaches a majority sends it.
struct heartbeat_ack {
  std::int64_t sent_ms = 0; ///< of the heartbeat
  std::int64_t lease_ms = 0;
  bool login_required = false;
  bool may_exit = false;            ///< it is draining, and no job is on its way to it
  bool is_member_unhealthy = false; ///< the executor should move to another member if it can
  bool is_single_node = false;

  template <class Self = heartbeat_ack>
  static constexpr auto fields() {
    return field_list(field(1, "sent_ms", &Self::sent_ms), field(2, "lease_ms", &Self::lease_ms),
                      field(3, "login_required", &Self::login_required),
                      field(4, "may_exit", &Self::may_exit),
                      field(590, "is_member_unhealthy", &Self::is_member_unhealthy),
                      field(1150, "is_single_node", &Self::is_single_node));
  }
};

// -- from an executor -----------------------------------------------------------------------------

struct heartbeat {
  executor_info info{};
  /// The jobs that have a slot or wait for one, and the MB that each reserves.
  ordered_map<std::int64_t> jobs{};
  std::uint64_t starts_received = 0; ///< requests on this link that may start a job
  std::int64_t sent_ms = 0;          ///< on the executor's monotonic clock
  /// All that a job reserves, if that is more than memory.
  ordered_map<model::resources> reserved{};

  void add_job(const std::string& uuid, const model::resources& amounts);

  template <class Self = heartbeat>
  static constexpr auto fields() {
    return field_list(field(1, "info", &Self::info), field(2, "jobs", &Self::jobs),
                      field(3, "starts_received", &Self::starts_received),
                      field(4, "sent_ms", &Self::sent_ms), field(820, "reserved", &Self::reserved));
  }
};

/// The executor has the job. Goes to the leader of its step.
struct job_report {
  engine::entity_id step{};
  std::string step_uuid{};
  std::optional<engine::job_update> update{};
  /// The end of the logs so far, which the attempt keeps if the executor is lost.
  std::optional<model::log_archive> log_tail{};

  template <class Self = job_report>
  static constexpr auto fields() {
    return field_list(field(1, "step", &Self::step), field(2, "step_uuid", &Self::step_uuid),
                      field(3, "update", &Self::update), field(4, "log_tail", &Self::log_tail));
  }
};

/// A piece of a log, as in `worker::log_chunk`.
struct log_piece {
  std::string text{};
  std::int64_t offset = 0;
  std::int64_t skipped = 0;
  std::int64_t size = 0;
  std::vector<std::int64_t> time_marks{};

  template <class Self = log_piece>
  static constexpr auto fields() {
    return field_list(field(1, "text", &Self::text), field(2, "offset", &Self::offset),
                      field(3, "skipped", &Self::skipped), field(4, "size", &Self::size),
                      field(5, "time_marks", &Self::time_marks));
  }
};

struct log_response {
  node_no node = 0;
  std::uint64_t number = 0;
  std::optional<log_piece> piece{}; ///< absent if the executor has no such log

  template <class Self = log_response>
  static constexpr auto fields() {
    return field_list(field(1, "node", &Self::node), field(2, "number", &Self::number),
                      field(3, "piece", &Self::piece));
  }
};

struct frame {
  std::uint64_t executor = 0; ///< the receiver or the sender, if that is an executor
  std::variant<roster, demand_report, grant_batch, run_request, forget_request, confirm_request,
               drain_request, log_request, heartbeat_ack, heartbeat, job_report, log_response>
    body{};

  template <class Self = frame>
  static constexpr auto fields() {
    return field_list(field(1, "executor", &Self::executor), field(2, "body", &Self::body));
  }
};

std::string encode_frame(const frame& message);
result<frame> decode_frame(std::string_view bytes);

/// Fails for an executor from before the previous release, which would ignore parts of its jobs.
/// `version` is that of its `executor_info`.
status check_executor_release(std::string_view version);

/// Whether the update says that nothing of the job runs any more.
bool is_final(const engine::job_update& update);

} // namespace tutti::jobs::pool
