#pragma once

#include "runtime/base/value_members.hpp"
#include "runtime/cluster/membership.hpp"
#include "runtime/engine/messages/action.hpp"
#include "runtime/engine/messages/approval.hpp"
#include "runtime/engine/messages/audit.hpp"
#include "runtime/engine/messages/backfill.hpp"
#include "runtime/engine/messages/blob.hpp"
#include "runtime/engine/messages/breakpoint.hpp"
#include "runtime/engine/messages/datasets.hpp"
#include "runtime/engine/messages/deadline.hpp"
#include "runtime/engine/messages/dropped_signal.hpp"
#include "runtime/engine/messages/event_hooks.hpp"
#include "runtime/engine/messages/metrics.hpp"
#include "runtime/engine/messages/past_step.hpp"
#include "runtime/engine/messages/permit.hpp"
#include "runtime/engine/messages/record.hpp"
#include "runtime/engine/messages/remote.hpp"
#include "runtime/engine/messages/retention.hpp"
#include "runtime/engine/messages/schedule.hpp"
#include "runtime/engine/messages/signal.hpp"
#include "runtime/engine/messages/sink.hpp"
#include "runtime/engine/messages/source.hpp"
#include "runtime/engine/messages/template.hpp"
#include "runtime/engine/messages/traits.hpp"
#include "runtime/engine/messages/worker.hpp"
#include "runtime/engine/messages/workflow.hpp"
#include "runtime/engine/run/spec.hpp"
#include "runtime/model/definition.hpp"
#include "runtime/model/jobs/executor_job.hpp"
#include "runtime/model/process_usage.hpp"
#include "runtime/model/requests.hpp"
#include "runtime/model/step_files.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

/// Everything that one entity may say to another, and what clients and executors ask.
/// All of it can be stored (outbox, pending messages), so: append members and alternatives only.
/// Members without a field are short cuts of memory and are made again from rows after a restart.
namespace tutti::engine {

// -- requests of clients to a workflow ------------------------------------------------------------

struct push_definition {
  static constexpr message_traits traits{.name = "push_definition", .protocol = 1};

  model::workflow_create_request request;
  model::user author;
  std::string request_id{}; ///< a push that repeats one changes nothing; may be empty
  std::optional<version_source> source{};

  bool is_idempotent() const { return !request_id.empty(); }

  template <class self = push_definition>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "request", &self::request), field(2, "author", &self::author),
                      field(30, "request_id", &self::request_id),
                      field(430, "source", &self::source));
  }
};

/// What a run gets from the step that starts it (spec 04c §2). The step is the last ancestor of the
/// initiator.
struct child_order {
  /// The request id of the attempt; the step knows its child by it.
  std::string request;
  std::string correlation_id;
  std::int64_t group_info = 0;
  std::int64_t run_ts = 0;
  std::optional<std::int64_t> tree_concurrency;
  /// Empty unless all parameters are handed on.
  std::string shown_workflow_id;
  std::string shown_owner;
  std::string first_timezone; ///< the parent's; empty if it has none
  std::optional<run_signals> signals;
  /// Whose rights the step has; set only behind a login.
  std::optional<std::string> parent_owner{};
  std::optional<model::time_trigger> schedule{}; ///< defines the parent's data interval
  bool trial = false;                            ///< as in `run_properties`
  std::int64_t priority = 0;

  template <class self = child_order>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "request", &self::request),
                      field(2, "correlation_id", &self::correlation_id),
                      field(3, "group_info", &self::group_info), field(4, "run_ts", &self::run_ts),
                      field(5, "tree_concurrency", &self::tree_concurrency),
                      field(6, "shown_workflow_id", &self::shown_workflow_id),
                      field(7, "shown_owner", &self::shown_owner),
                      field(8, "first_timezone", &self::first_timezone),
                      field(370, "schedule", &self::schedule), field(371, "trial", &self::trial),
                      field(10, "signals", &self::signals), field(400, "priority", &self::priority),
                      field(70, "parent_owner", &self::parent_owner));
  }
};

struct start_run {
  static constexpr message_traits traits{.name = "start_run", .protocol = 1};

  TUTTI_DECLARE_VALUE(start_run);

  std::string version; ///< active, latest, default, or a number
  model::workflow_start_request request;
  std::string uuid; ///< the caller's request id, or one made at the gateway
  /// A step starts it, and is told in place of a client.
  std::optional<child_order> child;
  std::optional<run_signals> signals; ///< of a signal trigger
  /// The position of the time trigger that it is for, counted from 1; 0 = none.
  std::int64_t time_trigger = 0;

  bool is_idempotent() const { return !uuid.empty(); }

  template <class self = start_run>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "version", &self::version), field(2, "request", &self::request),
                      field(3, "uuid", &self::uuid), field(4, "child", &self::child),
                      field(370, "time_trigger", &self::time_trigger),
                      field(10, "signals", &self::signals));
  }
};

/// A workflow to its signal triggers: its queue is full, so this must come again later.
struct hold_start {
  static constexpr message_traits traits{.name = "hold_start", .protocol = 2};

  start_run order;

  template <class self = hold_start>
  static constexpr auto fields() {
    return field_list(model::field(1, "order", &self::order));
  }
};

/// Creates a backfill for those of `times` that no other backfill has served.
struct start_backfill {
  static constexpr message_traits traits{.name = "start_backfill",
                                         .protocol = 4,
                                         .idempotent = true};

  backfill_spec spec{};
  start_run start{}; ///< what all its runs share; its `uuid` makes this request safe to repeat
  std::vector<backfill_time> times{};

  template <class Self = start_backfill>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "spec", &Self::spec), field(2, "start", &Self::start),
                      field(3, "times", &Self::times));
  }
};

/// The version that a restart asks for. The run sends the restart to its workflow, which adds
/// number and definition and sends it back.
struct restart_version {
  std::string name; ///< active, latest, default, or a number
  entity_id run{};
  std::uint64_t client = 0;
  std::int64_t number = 0;
  std::optional<model::workflow> definition{};

  template <class self = restart_version>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "name", &self::name), field(2, "run", &self::run),
                      field(3, "client", &self::client), field(4, "number", &self::number),
                      field(5, "definition", &self::definition));
  }
};

/// A client's restart, to the latest run of the instance where it begins. A run that has ended
/// knows what is incomplete, prepares the next one and passes it on to its workflow. In a run that
/// goes on the step that the path names begins again.
struct restart_instance {
  static constexpr message_traits traits{.name = "restart_instance", .protocol = 1};

  model::run_policy policy = model::run_policy::restart_from_incomplete;
  model::param_map run_params;
  std::string caller;
  std::string uuid;
  std::int64_t request_time = 0;
  /// A step restarts its child, and is told in place of a client.
  std::optional<child_order> child;
  model::initiator initiator; ///< with `child` only
  /// Of a step, or of a run below: the path ends with this run.
  std::optional<model::restart_config> restart;
  std::optional<restart_version> version{}; ///< none: that of the run before

  bool is_idempotent() const { return !uuid.empty(); }

  template <class self = restart_instance>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "policy", &self::policy), field(2, "run_params", &self::run_params),
                      field(3, "caller", &self::caller), field(4, "uuid", &self::uuid),
                      field(5, "request_time", &self::request_time),
                      field(6, "child", &self::child), field(7, "initiator", &self::initiator),
                      field(8, "restart", &self::restart), field(70, "version", &self::version));
  }
};

/// The prepared next run of an instance; the workflow numbers it and answers the client.
struct admit_restart {
  static constexpr message_traits traits{.name = "admit_restart", .protocol = 1};

  run_spec spec;
  /// Who waits for the answer: a number of the gateway (0 = nobody).
  std::uint64_t client = 0;
  std::optional<std::string> parent_owner{}; ///< of its `child_order`

  template <class self = admit_restart>
  static constexpr auto fields() {
    return field_list(model::field(1, "spec", &self::spec),
                      model::field(2, "client", &self::client),
                      model::field(70, "parent_owner", &self::parent_owner));
  }
};

/// Makes a version the active one, or none (`version` empty).
struct change_activation {
  static constexpr message_traits traits{.name = "change_activation",
                                         .protocol = 1,
                                         .idempotent = true};

  std::string version;
  std::string caller;

  template <class self = change_activation>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "version", &self::version), field(2, "caller", &self::caller));
  }
};

/// Queued runs of a workflow wait until it goes on; what runs does so anyway.
struct pause_workflow {
  static constexpr message_traits traits{.name = "pause_workflow",
                                         .protocol = 2,
                                         .idempotent = true};

  bool paused = false;
  std::string caller;
  bool discard_queued = false; ///< a resume stops the queued runs instead of starting them

  template <class self = pause_workflow>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "paused", &self::paused), field(2, "caller", &self::caller),
                      field(430, "discard_queued", &self::discard_queued));
  }
};

/// STOP or KILL.
enum class stop_kind : std::uint8_t {
  stop = 0,
  kill = 1,
  time_out = 2,
  skip = 3, ///< of a single step only
};

std::string_view to_string(stop_kind x);

/// Ends all queued and running runs of a workflow.
struct stop_workflow {
  static constexpr message_traits traits{.name = "stop_workflow",
                                         .protocol = 1,
                                         .idempotent = true};

  stop_kind kind = stop_kind::stop;
  std::string caller;

  template <class self = stop_workflow>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "kind", &self::kind), field(2, "caller", &self::caller));
  }
};

/// A client's stop of one run, addressed to the workflow, which knows whether it is queued.
struct stop_instance {
  static constexpr message_traits traits{.name = "stop_instance",
                                         .protocol = 1,
                                         .idempotent = true};

  std::int64_t instance_id = 0;
  std::int64_t run_id = 0; ///< 0 = latest
  stop_kind kind = stop_kind::stop;
  std::string caller;

  template <class self = stop_instance>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "instance_id", &self::instance_id),
                      field(2, "run_id", &self::run_id), field(3, "kind", &self::kind),
                      field(4, "caller", &self::caller));
  }
};

// -- workflow to instance -------------------------------------------------------------------------

/// Makes a run; `launch` = it may begin at once, else it waits for `launch_run`.
struct create_run {
  static constexpr message_traits traits{.name = "create_run", .protocol = 1};

  run_spec spec;
  bool launch = false;
  /// Sent once per version and shard; the instance keeps it as a row of the shard.
  std::optional<model::workflow> definition;
  /// Iterations: the loop they belong to, for actors of the same shard.
  loop_ptr loop;
  workflow_ptr compiled;
  /// A run that is over when it is made (FIRST_ONLY refused it, persisted failure).
  std::optional<model::run_status> ended_as;
  std::string note;
  std::optional<model::timeline_event> failure; ///< why it could not begin
  std::optional<start_event_hooks> event{};     ///< of a run that only holds hooks

  template <class self = create_run>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "spec", &self::spec), field(2, "launch", &self::launch),
                      field(3, "definition", &self::definition),
                      field(4, "ended_as", &self::ended_as), field(5, "note", &self::note),
                      field(6, "failure", &self::failure), field(400, "event", &self::event));
  }
};

struct launch_run {
  static constexpr message_traits traits{.name = "launch_run", .protocol = 1};

  std::int64_t dequeued_at = 0;

  template <class self = launch_run>
  static constexpr auto fields() {
    return field_list(model::field(1, "dequeued_at", &self::dequeued_at));
  }
};

/// Who ends runs that stand in the way of a new one (run strategies).
inline constexpr std::string_view strategy_caller = "maestro_run_strategy";

/// Ends a run: STOP, KILL or TIME_OUT for all its steps that are not complete.
struct terminate_run {
  static constexpr message_traits traits{.name = "terminate_run", .protocol = 1};

  stop_kind kind = stop_kind::stop;
  std::string caller;
  /// Of an ancestor: its own steps end STOPPED whatever the kind (spec 04d §2.2).
  bool from_ancestor = false;
  /// Why, for timelines; empty: a user asked for it.
  std::string reason;
  /// Asked of this step alone: its failure mode counts.
  bool of_step = false;
  /// A run that never began is told to have begun when it ended.
  bool as_begun = false;
  /// The timeout of the attempt itself, which may be retried.
  bool own_timeout = false;

  bool operator==(const terminate_run&) const = default;

  template <class self = terminate_run>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "kind", &self::kind), field(2, "caller", &self::caller),
                      field(3, "from_ancestor", &self::from_ancestor),
                      field(4, "reason", &self::reason), field(5, "of_step", &self::of_step),
                      field(6, "as_begun", &self::as_begun),
                      field(180, "own_timeout", &self::own_timeout));
  }
};

// -- instance to its parent -----------------------------------------------------------------------

/// A run is over. To the workflow, or to the loop part of an iteration.
struct run_ended {
  static constexpr message_traits traits{.name = "run_ended", .protocol = 1};

  std::int64_t instance_id = 0;
  std::int64_t run_id = 0;
  model::run_status status = model::run_status::succeeded;
  std::int64_t start_time = 0;
  std::int64_t end_time = 0;
  leaf_counts leaves;
  /// Of an iteration of a while: what its steps make of the loop values if it has succeeded, else
  /// what it began with.
  model::value_map values;
  /// An iteration succeeded although a step in it or below it failed (IGNORE_FAILURE).
  bool with_errors = false;
  /// Of an iteration: the job that failed first, and why.
  std::string failed_job{};
  std::string job_failure{};
  std::optional<bool> hooks_failed{}; ///< absent if no hook has run
  std::string cause{};                ///< of a failed iteration: `FAILED at step load: ...`

  template <class self = run_ended>
  static constexpr auto fields() {
    using model::field;
    return field_list(
      field(1, "instance_id", &self::instance_id), field(2, "run_id", &self::run_id),
      field(3, "status", &self::status), field(4, "start_time", &self::start_time),
      field(5, "end_time", &self::end_time), field(6, "leaves", &self::leaves),
      field(7, "values", &self::values), field(70, "with_errors", &self::with_errors),
      field(60, "failed_job", &self::failed_job), field(61, "job_failure", &self::job_failure),
      field(120, "hooks_failed", &self::hooks_failed), field(121, "cause", &self::cause));
  }
};

// -- subworkflows ---------------------------------------------------------------------------------

/// A step ends the child that it has ordered by this request; to the child's workflow, so that it
/// cannot overtake the order.
struct terminate_child {
  static constexpr message_traits traits{.name = "terminate_child", .protocol = 1};

  std::string request;
  terminate_run how;

  template <class self = terminate_child>
  static constexpr auto fields() {
    return field_list(model::field(1, "request", &self::request),
                      model::field(2, "how", &self::how));
  }
};

/// What became of a step's order of a child.
struct child_news {
  static constexpr message_traits traits{.name = "child_news", .protocol = 1};

  // Stored: append only.
  enum class phase_type : std::uint8_t {
    started = 0,
    /// There is no such workflow, or its parameters cannot be evaluated.
    refused = 1,
    /// It may come before `started`: the two take different ways.
    ended = 2,
  };

  std::string request; ///< as ordered
  phase_type phase = phase_type::started;
  std::string workflow_id;
  std::int64_t version_id = 0;
  std::int64_t instance_id = 0;
  std::int64_t run_id = 0;
  std::string uuid;
  model::run_status status = model::run_status::created; ///< ended
  leaf_counts leaves;                                    ///< ended: over all runs of the instance
  std::string why;                                       ///< refused, or ended with a failure
  std::string why_kind;
  std::vector<std::string> details;

  template <class self = child_news>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "request", &self::request), field(2, "phase", &self::phase),
                      field(3, "workflow_id", &self::workflow_id),
                      field(4, "version_id", &self::version_id),
                      field(5, "instance_id", &self::instance_id),
                      field(6, "run_id", &self::run_id), field(7, "uuid", &self::uuid),
                      field(8, "status", &self::status), field(9, "leaves", &self::leaves),
                      field(10, "why", &self::why), field(11, "why_kind", &self::why_kind),
                      field(12, "details", &self::details));
  }
};

// -- instance and step (always of one shard) ------------------------------------------------------

/// A step that has ended begins again while its run goes on (spec 04d §5.5).
struct step_again {
  std::string step_id;
  std::int64_t attempt = 0; ///< the one to make
  model::restart_config restart;
  model::param_map run_params;
  std::string caller;

  bool operator==(const step_again&) const = default;

  template <class self = step_again>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "step_id", &self::step_id), field(2, "attempt", &self::attempt),
                      field(3, "restart", &self::restart),
                      field(4, "run_params", &self::run_params), field(5, "caller", &self::caller));
  }
};

struct start_step {
  static constexpr message_traits traits{.name = "start_step", .protocol = 1};

  bool satisfied = true;
  /// The instance is ending already: the step ends at once with this kind (spec 04d §3).
  std::optional<terminate_run> ending;
  run_ptr run;
  std::shared_ptr<const step_params> upstream;
  /// Nothing of this step is on disk yet, so there is nothing to read.
  bool fresh = false;
  std::optional<step_again> again;
  model::param_map hook_params; ///< what a hook is told about its run

  template <class self = start_step>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "satisfied", &self::satisfied), field(2, "ending", &self::ending),
                      field(3, "again", &self::again),
                      field(70, "hook_params", &self::hook_params));
  }
};

struct terminate_step {
  static constexpr message_traits traits{.name = "terminate_step", .protocol = 1};

  terminate_run how;

  template <class self = terminate_step>
  static constexpr auto fields() {
    return field_list(model::field(1, "how", &self::how));
  }
};

/// An attempt reached a terminal status.
struct step_ended {
  static constexpr message_traits traits{.name = "step_ended", .protocol = 1};

  std::string step_id;
  std::int64_t attempt = 0;
  model::step_status status = model::step_status::succeeded;
  std::int64_t start_time = 0;
  std::int64_t end_time = 0;
  /// Evaluated conditions, successor by successor.
  ordered_map<bool> conditions;
  leaf_counts leaves;
  model::failure_mode failure_mode = model::failure_mode::fail_after_running;
  /// The failure mode does not count (KILL of the whole instance or by an ancestor).
  bool ignore_failure_mode = false;
  // For the steps behind it, if they begin before this is on disk; not stored.
  std::shared_ptr<const model::param_map> params;
  std::string step_uuid;
  std::string failure; ///< why it is not complete
  std::string cause{}; ///< the job's own error line, if `failure` contains one
  std::string failure_log{}; ///< as in `step_state`

  template <class self = step_ended>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "step_id", &self::step_id), field(2, "attempt", &self::attempt),
                      field(3, "status", &self::status), field(4, "start_time", &self::start_time),
                      field(5, "end_time", &self::end_time),
                      field(6, "conditions", &self::conditions), field(7, "leaves", &self::leaves),
                      field(8, "failure_mode", &self::failure_mode),
                      field(9, "ignore_failure_mode", &self::ignore_failure_mode),
                      field(370, "failure_log", &self::failure_log),
                      field(70, "failure", &self::failure), field(180, "cause", &self::cause));
  }
};

// -- loops ----------------------------------------------------------------------------------------

/// What runs again of iterations that a restart has chosen as a set. Stored: append only.
enum class iteration_retry : std::uint8_t {
  none = 0,
  failed_steps = 1, ///< ignored failures too, and the steps behind them
  all_steps = 2,
};

/// A loop step orders iterations `first..last` (one-based, of one chunk) to run.
struct run_iterations {
  static constexpr message_traits traits{.name = "run_iterations", .protocol = 1};

  std::int64_t first = 0;
  std::int64_t last = 0;
  /// Sent once per loop run and shard.
  std::optional<loop_spec> spec;
  /// Of a while, which orders one iteration at a time: its loop values.
  model::value_map values;
  iteration_retry retry = iteration_retry::none;
  std::int64_t retry_run = 0; ///< with `retry`: the run that they get, and that `spec` is of
  /// Launches nothing: they lie beyond the end of a loop that a new version has shortened.
  bool dropped = false;

  template <class self = run_iterations>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "first", &self::first), field(2, "last", &self::last),
                      field(3, "spec", &self::spec), field(4, "values", &self::values),
                      field(60, "retry", &self::retry), field(61, "retry_run", &self::retry_run),
                      field(62, "dropped", &self::dropped));
  }
};

/// Iterations of one chunk that ended since the last report: a bit per iteration of the chunk.
struct iterations_ended {
  static constexpr message_traits traits{.name = "iterations_ended", .protocol = 1};

  std::int64_t chunk = 0;
  std::uint64_t succeeded = 0;
  std::uint64_t failed = 0;
  std::uint64_t stopped = 0;
  std::uint64_t timed_out = 0;
  leaf_counts leaves;
  /// Of a while: the loop values after the iteration, or of one that did not succeed.
  model::value_map values;
  std::uint64_t with_errors = 0; ///< those of `succeeded` with an ignored failure
  /// If not 0, none has ended: `leaves` are those of the dropped iterations from this one on.
  std::int64_t first_dropped = 0;
  /// The first of them that has failed, and its `run_ended::cause`.
  std::int64_t cause_iteration = 0;
  std::string cause{};

  template <class self = iterations_ended>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "chunk", &self::chunk), field(2, "succeeded", &self::succeeded),
                      field(3, "failed", &self::failed), field(4, "stopped", &self::stopped),
                      field(5, "timed_out", &self::timed_out), field(6, "leaves", &self::leaves),
                      field(7, "values", &self::values),
                      field(70, "with_errors", &self::with_errors),
                      field(71, "first_dropped", &self::first_dropped),
                      field(120, "cause_iteration", &self::cause_iteration),
                      field(121, "cause", &self::cause));
  }
};

struct terminate_iterations {
  static constexpr message_traits traits{.name = "terminate_iterations", .protocol = 1};

  terminate_run how;

  template <class self = terminate_iterations>
  static constexpr auto fields() {
    return field_list(model::field(1, "how", &self::how));
  }
};

/// A loop part to itself: send what has gathered. Queues behind what already waits.
struct report_iterations {
  static constexpr message_traits traits{.name = "report_iterations", .protocol = 1};

  std::uint64_t unused = 0;

  template <class self = report_iterations>
  static constexpr auto fields() {
    return field_list(model::field(1, "unused", &self::unused));
  }
};

// -- values of other runs
// ---------------------------------------------------------------------------

/// An expression of a step asks for values below another step of its instance (spec 02 §8). First
/// that step is asked where they lie, then the parts of its loop, or its child.
struct ask_values {
  static constexpr message_traits traits{.name = "ask_values", .protocol = 1};

  entity_id asker;
  std::string step_uuid;     ///< of the asking attempt
  std::int64_t question = 0; ///< its number in the attempt
  std::int64_t chunk = 0;    ///< part of the answer; -1 = where the values lie
  std::int64_t first = 0;    ///< iterations of the part, one-based
  std::int64_t last = 0;
  std::string function;
  std::string step_id; ///< the step below, and its parameter
  std::string param;

  template <class self = ask_values>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "asker", &self::asker), field(2, "step_uuid", &self::step_uuid),
                      field(3, "question", &self::question), field(4, "chunk", &self::chunk),
                      field(5, "first", &self::first), field(6, "last", &self::last),
                      field(7, "function", &self::function), field(8, "step_id", &self::step_id),
                      field(9, "param", &self::param));
  }
};

/// The answer to one `ask_values`.
struct values_told {
  static constexpr message_traits traits{.name = "values_told", .protocol = 1};

  std::string step_uuid;
  std::int64_t question = 0;
  std::int64_t chunk = 0;
  std::vector<model::param> values; ///< type and result only; one without result is no value
  bool found = false;               ///< chunk -1: there is such a loop or child, and here it is
  std::string workflow_id;
  std::int64_t instance_id = 0; ///< 0 = a loop
  std::int64_t run_id = 0;
  std::int64_t total = 0; ///< values
  /// Iterations at the end of the loop that never began. Rows of theirs are from before a restart.
  std::int64_t unreached = 0;
  /// All iterations without an end, wherever they are. Their rows may be of other loop values.
  interval_set gaps{};

  template <class self = values_told>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "step_uuid", &self::step_uuid),
                      field(2, "question", &self::question), field(3, "chunk", &self::chunk),
                      field(4, "values", &self::values), field(5, "found", &self::found),
                      field(6, "workflow_id", &self::workflow_id),
                      field(7, "instance_id", &self::instance_id),
                      field(8, "run_id", &self::run_id), field(9, "total", &self::total),
                      field(10, "unreached", &self::unreached), field(100, "gaps", &self::gaps));
  }
};

// -- timers and executors -------------------------------------------------------------------------

/// Stored: append only.
enum class timer_kind : std::uint8_t {
  run_timeout = 1,
  step_timeout = 2,
  sleep = 3,
  /// Of a step: its next attempt. Of a workflow: the next slice of a queue that is being ended.
  retry = 4,
  /// Of a workflow: its deletion begins. Of a purge: the next slice.
  deletion = 10,
  /// A schedule has a run that is due. Before protocol 3 the timer belongs to the workflow.
  time_trigger = 11,
  /// Of signal triggers: starts that found the queue full are tried again.
  held_starts = 20,
  /// A workflow looks for expired runs, or a census visits its next workflows.
  retention = 40,
  /// A workflow creates or stops the next runs of a backfill.
  backfill = 125,
  /// A workflow looks for code bundles that are no longer needed.
  bundle_expiry = 190,
  /// A workflow with `on_late` checks its deadlines.
  deadline = 240,
};

/// Timers fire late, twice, or for attempts long gone. None of it is an error.
struct timer_fired {
  static constexpr message_traits traits{.name = "timer_fired", .protocol = 1};

  timer_kind kind = timer_kind::sleep;
  std::int64_t generation = 0; ///< attempt of a step; 0 for runs
  std::int64_t due = 0;

  template <class self = timer_fired>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "kind", &self::kind), field(2, "generation", &self::generation),
                      field(3, "due", &self::due));
  }
};

/// What an executor says about a job. Fenced by the uuid of the attempt.
struct job_update {
  static constexpr message_traits traits{.name = "job_update", .protocol = 1};

  enum class phase_type : std::uint8_t {
    started = 0,
    ended = 1,
    /// No room; try again later.
    refused = 2,
    /// The process is gone and nobody knows how it ended.
    lost = 3,
    /// It could not be started at all.
    failed_to_start = 4,
    /// It has a slot, and waits until its Python environment is built.
    preparing = 210,
    /// The leader's scheduler proposes `executor` for a job that has not started anywhere. Without
    /// one, it proposes the members.
    placed = 250,
  };

  std::string step_uuid;
  phase_type phase = phase_type::started;
  std::int64_t time = 0;
  std::int32_t exit_code = 0;
  std::int32_t signal = 0;
  std::string outputs_json;
  std::string message;
  /// Why the outputs of a process that ended well cannot be used. Its exit code is told as 1 then,
  /// since nodes of older versions do not know this field.
  std::string outputs_error;
  /// When the process began; 0 if that is not known. A quick one reports its end only.
  std::int64_t start_time = 0;
  std::optional<model::process_usage> process{};
  /// What the process last reported; an empty string closes the id.
  std::optional<std::string> external_id{};
  std::int64_t external_id_seq = 0; ///< numbers the reports of a running process
  params::masked_outputs masked_outputs{};
  /// With `failed_to_start`: a `failure_reason`. Empty from nodes of older versions.
  std::string reason{};
  model::job_file_report files{};
  std::string failure_log{}; ///< the last lines of standard error of a process that failed
  /// Both with `placed`. The count is that of the `launch_job` that the proposal responds to.
  std::optional<model::executor_ref> executor{};
  std::int64_t dispatch_count = 0;
  /// With the end of a job on an executor.
  std::optional<model::log_archive> logs{};

  template <class self = job_update>
  static constexpr auto fields() {
    using model::field;
    return field_list(
      field(1, "step_uuid", &self::step_uuid), field(2, "phase", &self::phase),
      field(3, "time", &self::time), field(4, "exit_code", &self::exit_code),
      field(5, "signal", &self::signal), field(6, "outputs_json", &self::outputs_json),
      field(7, "message", &self::message), field(8, "outputs_error", &self::outputs_error),
      field(150, "external_id", &self::external_id),
      field(151, "external_id_seq", &self::external_id_seq),
      field(370, "failure_log", &self::failure_log),
      field(20, "start_time", &self::start_time), field(21, "process", &self::process),
      field(210, "files", &self::files), field(120, "masked_outputs", &self::masked_outputs),
      field(250, "executor", &self::executor), field(251, "dispatch_count", &self::dispatch_count),
      field(252, "logs", &self::logs), field(180, "reason", &self::reason));
  }
};

/// A client waits for the end of a run; answered when it has ended. Nothing durable: who waits
/// asks again after a pause.
struct await_end {
  static constexpr message_traits traits{.name = "await_end", .protocol = 1, .idempotent = true};

  std::uint64_t unused = 0;

  template <class self = await_end>
  static constexpr auto fields() {
    return field_list(model::field(1, "unused", &self::unused));
  }
};

/// After a restart of the shard: put into force again what only memory held.
struct resume_entity {
  static constexpr message_traits traits{.name = "resume_entity", .protocol = 1};

  std::uint64_t unused = 0;

  template <class self = resume_entity>
  static constexpr auto fields() {
    return field_list(model::field(1, "unused", &self::unused));
  }
};

/// A client's or a node's order to the members of the cluster.
struct cluster_order {
  static constexpr message_traits traits{.name = "cluster_order", .protocol = 1};

  cluster::membership_command what;

  bool is_idempotent() const { return !std::holds_alternative<cluster::join_node>(what); }

  template <class self = cluster_order>
  static constexpr auto fields() {
    return field_list(model::field(1, "what", &self::what));
  }
};

/// Tells the census of a shard that the changes of runs have a subscriber from now on.
struct open_change_log {
  static constexpr message_traits traits{.name = "open_change_log", .protocol = 3};

  std::uint64_t unused = 0;

  template <class self = open_change_log>
  static constexpr auto fields() {
    return field_list(model::field(1, "unused", &self::unused));
  }
};

/// Tells the census of a restored shard to end its pause.
struct resume_shard {
  static constexpr message_traits traits{.name = "resume_shard", .protocol = 4, .idempotent = true};

  std::uint64_t unused = 0;

  template <class Self = resume_shard>
  static constexpr auto fields() {
    return field_list(model::field(1, "unused", &Self::unused));
  }
};

// Stored: append alternatives only.
using message = std::variant<
  push_definition, start_run, restart_instance, admit_restart, change_activation, stop_workflow,
  stop_instance, create_run, launch_run, terminate_run, run_ended, start_step, terminate_step,
  step_ended, run_iterations, iterations_ended, terminate_iterations, report_iterations,
  timer_fired, job_update, resume_entity, await_end, change_properties, change_tag, unblock_runs,
  note_run, delete_workflow, purge_shard, shard_purged, put_job_template, remove_job_template,
  copy_job_template, terminate_child, child_news, ask_values, values_told, cluster_order,
  act_on_step, restart_iteration, run_iteration_again, change_breakpoint, copy_breakpoints,
  breakpoints_copied, attempt_at_breakpoint, hold_attempt, resume_held, announce_signal,
  watch_signal, unwatch_signal, tell_signal, search_signal, signal_came, signal_watched,
  signal_announced, set_signal_triggers, await_triggers, tidy_trigger, bypass_signals, hold_start,
  ask_permits, permits_given, return_permits, change_tag_permit, http_answered, pod_update,
  put_output_data, ask_output_data, output_data_told, pause_workflow, set_schedule, start_scheduled,
  scheduled_started, purge_runs, runs_purged, ask_parent, release_child, count_workflow,
  save_samples, open_change_log, append_audit, worker_report, change_records, signal_duplicated,
  signals_dropped, start_backfill, change_backfill, put_blob_rows, record_blob_object,
  release_blobs, blob_objects_deleted, annotate_run, check_past_step, past_step_checked,
  continue_join, datasets_used, put_source, delete_source, commit_source, resume_shard,
  put_sinks, advance_sink,
  start_event_hooks, answer_approval,
  deadlines_checked>;

using message_ptr = std::shared_ptr<const message>;

/// Wraps a message for sending. Defined for each alternative in `message.cpp`, so that others need
/// not compile what the variant does.
template <class T>
message_ptr make_message(T x);

/// A message with its address, as the outbox and the pending table store it.
struct envelope {
  entity_id to;
  message_ptr what;

  template <class self = envelope>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "to", &self::to), field(2, "what", &self::what));
  }
};

std::string encode_envelope(const envelope& x);
result<envelope> decode_envelope(std::string_view bytes);

const message_traits& traits_of(const message& x);

/// Whether a request may be sent again when nobody knows what became of it: a second one finds what
/// the first one did, or does the same.
bool repeatable(const message& x);

/// The name of a message, for logs and metrics.
std::string_view name_of(const message& x);

} // namespace tutti::engine
