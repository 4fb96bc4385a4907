#pragma once

#include "runtime/access/right.hpp"
#include "runtime/base/job_lease.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/value_members.hpp"
#include "runtime/engine/messages/credentials.hpp"
#include "runtime/engine/messages/job_share.hpp"
#include "runtime/engine/messages/message.hpp"
#include "runtime/engine/messages/steady_time.hpp"
#include "runtime/engine/messages/step_decision.hpp"
#include "runtime/model/job_needs.hpp"
#include "runtime/model/responses.hpp"
#include "runtime/model/step_types/python/python_launch.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace tutti::access {

struct workflow_facts;

} // namespace tutti::access

namespace tutti::model {

struct project;

} // namespace tutti::model

namespace tutti::params {

struct operator_defaults;

class expression_evaluator;

} // namespace tutti::params

/// What follows from a decision, beside the facts: all of it values, none of it done here.
namespace tutti::engine {

class row_reader;

struct run_as_policy;

/// Arms or disarms a timer of the deciding entity. A timer is a row; its due time is its key, so
/// disarming needs the time it was armed for.
struct timer_change {
  bool arm = true;
  timer_kind kind = timer_kind::sleep;
  time_ms due = 0;
  std::int64_t generation = 0;
};

/// Orders an executor to run an attempt. Safe to repeat: the uuid names the attempt. Sent between
/// nodes: append members only.
struct launch_job {
  std::string step_uuid;
  std::int64_t attempt = 0;
  std::vector<std::string> argv;
  std::string script;
  std::string interpreter;
  ordered_map<std::string> env;
  std::string params_json;
  std::string working_dir;
  /// The order was given before, maybe to another node: where the attempt runs already, it is
  /// found.
  bool again = false;
  /// If positive, a stop signals only the main process, and kills the job after this time.
  std::int64_t graceful_stop_ms = 0;
  model::job_needs needs;
  /// The attempt has begun, or is to end: its job is found or lost, never started. Such an order
  /// is not offered, so this is not sent.
  bool find_only = false;
  /// Params that `params_json` lacks as yet: a few bytes here, megabytes as text. Not sent; see
  /// `all_params_json`.
  ordered_map<model::int_seq> long_ranges;
  model::job_isolation isolation{};
  model::job_files files{};
  /// In place of `argv` and `script`.
  std::optional<model::python_launch> python{};
  credential_order credentials{};
  /// When the attempt was first dispatched, if known. Not sent.
  steady_time dispatched_at{};
  /// As in `step_state`. Not sent.
  std::optional<model::executor_ref> executor{};
  std::int64_t dispatch_count = 0;
  bool awaits_placement = false;
  job_share share{};
  std::int64_t lease_ms = 0; ///< as in `step_state`

  template <class self = launch_job>
  static constexpr auto fields() {
    return field_list(
      model::field(1, "step_uuid", &self::step_uuid), model::field(2, "attempt", &self::attempt),
      model::field(3, "argv", &self::argv), model::field(4, "script", &self::script),
      model::field(5, "interpreter", &self::interpreter), model::field(6, "env", &self::env),
      model::field(7, "params_json", &self::params_json),
      model::field(8, "working_dir", &self::working_dir), model::field(9, "again", &self::again),
      model::field(230, "python", &self::python),
      model::field(150, "graceful_stop_ms", &self::graceful_stop_ms),
      model::field(1035, "lease_ms", &self::lease_ms), model::field(10, "needs", &self::needs),
      model::field(11, "isolation", &self::isolation), model::field(210, "files", &self::files),
      model::field(400, "share", &self::share),
      model::field(40, "credentials", &self::credentials));
  }
};

struct terminate_job {
  std::string step_uuid;
  /// The pod of its executor has exited, so the job is reported as lost without a wait.
  bool executor_exited = false;
};

/// The external id that a process reported with this number is committed.
struct confirm_external_id {
  std::string step_uuid;
  std::int64_t seq = 0;
};

/// The end of the job is recorded; the executor may forget it.
struct forget_job {
  std::string step_uuid;
};

/// The attempt is deleted: what its job left may go too, if there is anything.
struct erase_job {
  std::string step_uuid;
};

struct mail_draft;

/// Who sends a mail and who gets it, as SMTP is told.
struct mail_envelope {
  std::string sender{};
  std::vector<std::string> recipients{};
  std::string user{}; ///< of the hook's own login; may be empty
  /// Only for a mail with attachments. The node composes the message from it, in place of `body`.
  std::shared_ptr<const mail_draft> draft{};
};

/// Orders a call of an HTTP step; `http_answered` comes back. May happen twice when a node dies:
/// the order is repeated by whoever leads the step next.
struct call_http {
  std::string step_uuid;
  std::int64_t call = 0; ///< its number in the attempt
  std::string method;
  std::string url;
  ordered_map<std::string> headers;
  std::string body;
  credential_order credentials{};
  /// The call delivers `body` by SMTP to the relay `url`, or to that of the node if it is empty.
  std::optional<mail_envelope> mail{};
};

/// Orders a pod; `pod_update` comes back. Safe to repeat: the name belongs to the attempt.
struct run_pod {
  std::string step_uuid;
  std::string name;
  std::string manifest_json;
  bool created = false; ///< it was there: where it is not found it is gone, and never made again
  credential_order credentials{};
  /// For an executor pod: the encoded `pod_grant`, for which the pod gets a token.
  std::string grant{};
};

/// Nobody waits any more for the call or the pod of an attempt.
struct end_remote {
  std::string step_uuid;
  std::string pod;     ///< its name; empty for a call
  bool remove = false; ///< the pod is deleted, and `pod_update` says when
  /// With `remove`: the step was killed, so it waits no longer than the grace period of the pod.
  bool kill = false;
  /// With `remove`: deletes even a finished pod, and the step does not wait for that.
  bool discard = false;
};

/// Leaves the shard, so it waits for the commit.
using effect
  = std::variant<launch_job, terminate_job, forget_job, erase_job, call_http, run_pod, end_remote,
                 confirm_external_id, worker_order, check_deadlines, read_cache_inputs,
                 read_list_bytes>;

// -- answers to clients ---------------------------------------------------------------------------

struct pushed {
  model::properties_snapshot snapshot;
  model::workflow_version version;
  bool is_active = false;
  bool is_default = false;
  std::int64_t activate_time = 0;
  std::string activated_by;
  std::int64_t internal_id = 0;
  std::int64_t modify_time = 0;
  std::optional<retention_change> retention{};

  template <class self = pushed>
  static constexpr auto fields() {
    return field_list(model::field(1, "snapshot", &self::snapshot),
                      model::field(2, "version", &self::version),
                      model::field(3, "is_active", &self::is_active),
                      model::field(4, "is_default", &self::is_default),
                      model::field(5, "activate_time", &self::activate_time),
                      model::field(6, "activated_by", &self::activated_by),
                      model::field(7, "internal_id", &self::internal_id),
                      model::field(8, "modify_time", &self::modify_time),
                      model::field(135, "retention", &self::retention));
  }
};

enum class start_status : std::uint8_t {
  created = 0,
  duplicated = 1,
  stopped = 2
};

struct started {
  std::string workflow_id;
  std::int64_t version_id = 0;
  std::int64_t instance_id = 0;
  std::int64_t run_id = 0;
  std::string uuid;
  start_status status = start_status::created;
  model::timeline_event event;
  std::string step_id{};    ///< begun again while its run goes on
  std::int64_t attempt = 0; ///< of that step
  /// Of a duplicate, the run that there is already. Who repeats a request is not told (spec 04a
  /// §3); but a node that repeats one for its client, as the first answer was lost, gives him this.
  std::int64_t known_instance_id = 0;
  std::int64_t known_run_id = 0;
  std::vector<std::string> warnings{}; ///< of a restart

  template <class self = started>
  static constexpr auto fields() {
    return field_list(
      model::field(1, "workflow_id", &self::workflow_id),
      model::field(2, "version_id", &self::version_id),
      model::field(3, "instance_id", &self::instance_id), model::field(4, "run_id", &self::run_id),
      model::field(5, "uuid", &self::uuid), model::field(6, "status", &self::status),
      model::field(7, "event", &self::event), model::field(8, "step_id", &self::step_id),
      model::field(9, "attempt", &self::attempt),
      model::field(10, "known_instance_id", &self::known_instance_id),
      model::field(11, "known_run_id", &self::known_run_id),
      model::field(100, "warnings", &self::warnings));
  }
};

struct workflow_acted {
  std::string workflow_id;
  std::int64_t version_id = 0;
  model::timeline_event event;

  template <class self = workflow_acted>
  static constexpr auto fields() {
    return field_list(model::field(1, "workflow_id", &self::workflow_id),
                      model::field(2, "version_id", &self::version_id),
                      model::field(3, "event", &self::event));
  }
};

struct instance_acted {
  std::string workflow_id;
  std::int64_t instance_id = 0;
  std::int64_t run_id = 0;
  model::run_status status = model::run_status::created;
  bool completed = false;
  model::timeline_event event;
  std::string info{}; ///< empty: follows from `completed`

  template <class self = instance_acted>
  static constexpr auto fields() {
    return field_list(model::field(1, "workflow_id", &self::workflow_id),
                      model::field(2, "instance_id", &self::instance_id),
                      model::field(3, "run_id", &self::run_id),
                      model::field(4, "status", &self::status),
                      model::field(5, "completed", &self::completed),
                      model::field(6, "event", &self::event), model::field(7, "info", &self::info));
  }
};

/// The properties as they are now.
struct properties_changed {
  model::properties_snapshot snapshot;
  std::optional<retention_change> retention{};

  template <class self = properties_changed>
  static constexpr auto fields() {
    return field_list(model::field(1, "snapshot", &self::snapshot),
                      model::field(135, "retention", &self::retention));
  }
};

struct template_stored {
  model::job_template what;

  template <class self = template_stored>
  static constexpr auto fields() {
    return field_list(model::field(1, "what", &self::what));
  }
};

struct templates_removed {
  std::int64_t count = 0;

  template <class self = templates_removed>
  static constexpr auto fields() {
    return field_list(model::field(1, "count", &self::count));
  }
};

/// The members of the cluster as they are now.
struct cluster_changed {
  cluster::node_no node = 0; ///< whom the order was about, if it was about one
  cluster::cluster_record whole;
  std::vector<cluster::node_record> nodes;

  template <class self = cluster_changed>
  static constexpr auto fields() {
    return field_list(model::field(1, "node", &self::node), model::field(2, "whole", &self::whole),
                      model::field(3, "nodes", &self::nodes));
  }
};

/// An action on a step was taken, or is under way.
struct step_acted {
  model::step_instance_action_response what;

  template <class self = step_acted>
  static constexpr auto fields() {
    return field_list(model::field(1, "what", &self::what));
  }
};

struct breakpoint_added {
  model::step_breakpoint what;

  template <class self = breakpoint_added>
  static constexpr auto fields() {
    return field_list(model::field(1, "what", &self::what));
  }
};

struct breakpoint_removed {
  model::step_breakpoint_delete_response what;

  template <class self = breakpoint_removed>
  static constexpr auto fields() {
    return field_list(model::field(1, "what", &self::what));
  }
};

/// An instance of a signal as it is stored.
struct announced {
  model::signal_instance what;

  template <class self = announced>
  static constexpr auto fields() {
    return field_list(model::field(1, "what", &self::what));
  }
};

/// The signal triggers of a workflow hear of all that is announced from now on.
struct triggers_ready {
  std::int64_t count = 0;

  template <class self = triggers_ready>
  static constexpr auto fields() {
    return field_list(model::field(1, "count", &self::count));
  }
};

/// A step goes on without the signals that it waited for.
struct signals_bypassed {
  entity_id step;
  std::int64_t attempt = 0;
  model::step_runtime_state state;
  model::timeline_event event;

  template <class self = signals_bypassed>
  static constexpr auto fields() {
    return field_list(model::field(1, "step", &self::step),
                      model::field(2, "attempt", &self::attempt),
                      model::field(3, "state", &self::state),
                      model::field(4, "event", &self::event));
  }
};

/// The limit of a tag as it is now.
struct tag_permit_changed {
  model::tag_permit what;

  template <class self = tag_permit_changed>
  static constexpr auto fields() {
    return field_list(model::field(1, "what", &self::what));
  }
};

/// What a job uploaded is stored.
struct output_data_stored {
  std::string job_id;

  template <class self = output_data_stored>
  static constexpr auto fields() {
    return field_list(model::field(1, "job_id", &self::job_id));
  }
};

// Sent between nodes: append members and alternatives only.
using answer
  = std::variant<pushed, started, workflow_acted, instance_acted, properties_changed,
                 template_stored, templates_removed, cluster_changed, step_acted, breakpoint_added,
                 breakpoint_removed, announced, triggers_ready, signals_bypassed,
                 tag_permit_changed, output_data_stored, worker_receipt, backfill_changed,
                 bulk_action_changed, resume_continues>;

/// A change of a row, by full key (see rows.hpp).
struct row_change {
  std::string key;
  std::optional<std::string> value; ///< none = erase
};

/// What a decision adds to the counts by status.
struct status_changes {
  std::optional<model::step_status> step_left;
  std::optional<model::step_status> step_entered; ///< never one in which a step has ended
  std::optional<model::step_status> attempt_ended;
  std::vector<model::run_status> runs_ended;
};

struct outcome {
  TUTTI_DECLARE_VALUE(outcome);

  std::vector<row_change> rows;
  std::vector<envelope> sends;
  std::vector<timer_change> timers;
  std::vector<effect> effects;
  std::optional<engine::answer> answer;
  /// The request is refused: goes back to the client; changes nothing.
  std::optional<error> refusal;
  /// Who gets the answer or refusal; 0 = whoever sent the message that is being handled.
  std::uint64_t client = 0;
  /// Answers to clients who asked earlier.
  std::vector<std::pair<std::uint64_t, engine::answer>> late_answers;
  /// A row that it takes is on its way: the message must come again a little later. Nothing else
  /// was decided, and the memory is as it was.
  bool not_yet = false;
  /// Nothing more will happen here soon: the entity may leave memory at once.
  bool at_rest = false;
  status_changes statuses;
  /// Encoded entries for the event log of sinks. The shard numbers and writes them.
  std::vector<std::string> events;
  /// For plans: the steps, by position, of the run that a restart has prepared.
  std::vector<step_decision> restart_steps;
};

// -- surroundings ---------------------------------------------------------------------------------

/// Limits an operator can set; see config/options.
struct engine_options : workflow_limits {
  std::int64_t default_concurrency = 20; ///< iterations at a time, if a foreach does not say
  std::int64_t group_info = 3;
  ordered_map<std::int64_t> owner_weights{}; ///< an owner that is not listed has weight 1
  /// After this wait, a step may overtake steps with a higher priority.
  std::int64_t priority_aging_ms = 300'000;
  /// A deleted workflow can still be read for this long.
  std::int64_t deletion_delay_ms = 2000;
  /// Rows that a deletion removes at a time, and the pause between two times.
  std::int64_t deletion_rows_max = 250;
  std::int64_t deletion_pause_ms = 25;
  /// The newest instances of each signal outlive `signal_retention_ms`.
  std::int64_t signals_kept = 10;
  retention_policy retention;     ///< for workflows that have none of their own
  time_ms retention_grace_ms = 0; ///< before a workflow's shortened retention takes effect
  shard_no shards = 64;
  /// What `params.getExecutionEnvironment()` answers.
  std::string environment = "test";
  /// False if this node has no process slots.
  bool runs_steps = true;
  std::int64_t job_lease_ms = job_lease::base_ms;
  std::string cluster_name = "tutti"; ///< the namespace of OpenLineage jobs
  /// Whether pods can be ordered; without, notebooks run as local processes.
  bool kubernetes = false;
  /// Null: no template, and steps may set no pod fields.
  std::shared_ptr<const struct pod_rules> kubernetes_pod_rules;
  /// The program that runs notebooks in local processes.
  std::string papermill = "papermill";
  /// Without Kubernetes, notebooks that name a container image run as local processes, too.
  bool notebook_ignore_image = false;
  bool has_mail_relay = false;
  std::string mail_from = "tutti@localhost"; ///< for mail hooks that name no sender
  std::string sendmail = "sendmail";         ///< the program that takes mail if there is no relay
  /// What the operator has set for the params of all workflows; may be null.
  std::shared_ptr<const params::operator_defaults> default_params{};
  /// Null unless this node isolates all steps, or has rules for their users.
  std::shared_ptr<const run_as_policy> run_as{};
  std::vector<std::string> server_account{}; ///< its name and its UID
  /// The node is root, or may have executors that are.
  bool may_switch_users = false;
  /// The server is that of `tutti dev` or `tutti run FILE`, which runs everything as its one user.
  bool local_server = false;
  /// Worker types whose use requires `view` on the type. A name may end in `*`.
  std::vector<std::string> restricted_step_types{};
  /// All three are null, or none is. The last two fail while the grants cannot be read.
  std::function<bool()> login_required{};
  std::function<result<access::role>(const std::string& user, const std::string& workflow_id,
                                     const access::workflow_facts&)>
    role_on_workflow{};
  /// `ec::forbidden` unless grants give the user a right that is not on a workflow.
  std::function<status(const std::string& user, const access::right&)> require_of_user{};
  /// Finds a project or an environment by its full name, and returns null if there is none. Fails
  /// while the records cannot be read. A null function finds none.
  std::function<result<std::shared_ptr<const model::project>>(std::string_view)> find_project{};
  std::int64_t identity_token_max_lifetime_ms = 0; ///< 0: unknown
  std::function<std::string()> public_url{}; ///< of the web UI, without a final slash; may be null
  /// Positive while the node cannot be sure of the cluster's retention settings. Nothing expires
  /// then, and sweeps are repeated after this time.
  std::function<time_ms()> retention_delay_ms = [] { return time_ms{0}; };
  /// For tests: after each decision, a step compares its wait with what `infer_old_wait` finds.
  bool checks_old_waits = false;

  bool checks_rights() const { return login_required && login_required(); }
};

/// What a decision may ask: the time, fresh uuids, limits, rows, the language of expressions with
/// its clock and random numbers. All of it is an argument.
struct surroundings {
  time_ms now = 0;
  std::function<std::string()> make_uuid;
  const engine_options* options = nullptr;
  /// The applied rows of the shard, and, for a workflow, its own rows on their way there.
  const row_reader* rows = nullptr;
  /// Who sent the request that is being handled (0 = nobody waits).
  std::uint64_t client = 0;
  /// Null = the part of the language that `params::basic_evaluator` knows.
  const params::expression_evaluator* language = nullptr;
  /// The protocol that all nodes speak: messages that are newer may not be sent. Null = the newest.
  const std::function<std::uint64_t()>* protocol = nullptr;
  /// Has no reading on a node alone.
  steady_time steady_now{};
  /// Null while there are none.
  const model::sink_list* sinks = nullptr;
  /// False only if the shard has no row of breakpoints, so that steps need not look for one.
  bool has_breakpoints = true;
};

} // namespace tutti::engine
