#pragma once

#include "runtime/base/value_members.hpp"
#include "runtime/engine/messages/backfill.hpp"
#include "runtime/engine/messages/deployment.hpp"
#include "runtime/engine/messages/precondition.hpp"
#include "runtime/engine/messages/run_lifecycle.hpp"
#include "runtime/engine/messages/run_spec.hpp"
#include "runtime/engine/messages/subworkflow.hpp"
#include "runtime/engine/messages/termination.hpp"
#include "runtime/engine/messages/traits.hpp"
#include "runtime/engine/messages/workflow.hpp"
#include "runtime/model/definition.hpp"
#include "runtime/model/requests.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

/// The requests that push, start, restart, pause and stop a workflow or its runs. They come from
/// clients through the gateway, and also from triggers, parent steps and deployments.
///
/// A request whose response was lost may be sent again only if it is *idempotent*: always, by its
/// `traits`, or when it has a request ID, by `is_idempotent`. An `expected` field is a
/// precondition, which the entity checks in the same decision as the change. The types are part of
/// `message` (message.hpp), whose rules for stored fields apply.
namespace tutti::engine {

struct push_definition {
  static constexpr message_traits traits{.name = "push_definition", .protocol = 1};

  model::workflow_create_request request;
  model::user author;
  std::string request_id{}; ///< a push that repeats one changes nothing; may be empty
  std::optional<version_source> source{};
  std::optional<workflow_precondition> expected{};
  std::optional<deployed_push> deployed{}; ///< only inside a `deploy_object`

  bool is_idempotent() const { return !request_id.empty(); }

  template <class self = push_definition>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "request", &self::request), field(2, "author", &self::author),
                      field(30, "request_id", &self::request_id),
                      field(740, "deployed", &self::deployed), field(430, "source", &self::source),
                      field(501, "expected", &self::expected));
  }
};

struct start_run {
  static constexpr message_traits traits{.name = "start_run", .protocol = 1};

  TUTTI_DECLARE_VALUE(start_run);

  std::string version; ///< active, latest, default, or a number
  model::workflow_start_request request;
  std::string uuid; ///< the caller's request id, or one made at the gateway
  /// Set if a subworkflow step starts the run. That step gets the response instead of a client.
  std::optional<child_order> child;
  std::optional<run_signals> signals; ///< of a signal trigger
  /// The position of the time trigger that it is for, counted from 1; 0 = none.
  std::int64_t time_trigger = 0;
  /// Set if a trial of this user starts the run as its child. The run then goes to that user's
  /// trial of the workflow.
  std::string trial_user{};
  std::optional<std::int64_t> expected_version{}; ///< the number that `version` must resolve to
  /// With `trial_user`: the environment of the caller, which the trial belongs to.
  std::string environment{};

  bool is_idempotent() const { return !uuid.empty(); }

  template <class self = start_run>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "version", &self::version), field(2, "request", &self::request),
                      field(3, "uuid", &self::uuid), field(4, "child", &self::child),
                      field(370, "time_trigger", &self::time_trigger),
                      field(530, "trial_user", &self::trial_user),
                      field(750, "environment", &self::environment),
                      field(501, "expected_version", &self::expected_version),
                      field(10, "signals", &self::signals));
  }
};

/// The earlier run that gives a single step its inputs.
struct step_inputs {
  std::string step_id{};
  run_spec spec{};
  model::workflow definition{}; ///< of that run
  std::vector<copied_step> steps{};

  template <class Self = step_inputs>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "step_id", &Self::step_id), field(2, "spec", &Self::spec),
                      field(3, "definition", &Self::definition), field(4, "steps", &Self::steps));
  }
};

/// Starts a *trial*: a run of a definition that was not pushed, in a temporary workflow of its
/// user. That workflow stores the definition unless it is the latest version, and starts it.
struct start_trial {
  static constexpr message_traits traits{.name = "start_trial", .protocol = 5};

  model::workflow_create_request request{}; ///< a result of `as_trial`
  start_run start{};                        ///< its version is ignored
  std::optional<step_inputs> inputs{};
  std::string bundle_workflow_id{}; ///< as in `run_properties`
  std::uint64_t client = 0;         ///< of a request that another workflow has passed on
  bool is_probe = false;            ///< a connection test or a preview

  bool is_idempotent() const { return start.is_idempotent(); }

  template <class Self = start_trial>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "request", &Self::request), field(2, "start", &Self::start),
                      field(3, "inputs", &Self::inputs),
                      field(4, "bundle_workflow_id", &Self::bundle_workflow_id),
                      field(5, "client", &Self::client), field(6, "is_probe", &Self::is_probe));
  }
};

/// A workflow returns a start to its signal triggers, because its queue is full. The triggers keep
/// the start and send it again later.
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
  /// With a feed, the backfill starts empty, and `times` has at most one, which is only checked.
  std::optional<backfill_feed> feed{};

  template <class Self = start_backfill>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "spec", &Self::spec), field(2, "start", &Self::start),
                      field(3, "times", &Self::times), field(4, "feed", &Self::feed));
  }
};

/// The version that a restart requests. Only the workflow has the versions, so the run sends the
/// restart there. The workflow fills in `number` and `definition`, and sends it back to `run`.
struct restart_version {
  std::string name; ///< active, latest, default, or a number
  entity_id run{};
  std::uint64_t client = 0;
  std::int64_t number = 0;
  std::optional<model::workflow> definition{};
  /// Only for a run in progress: its owner, and in the response its new deployment. Protocol 6.
  std::optional<std::string> live_owner{};
  std::optional<deployment_pin> deployment{};

  template <class self = restart_version>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "name", &self::name), field(2, "run", &self::run),
                      field(3, "client", &self::client), field(4, "number", &self::number),
                      field(5, "definition", &self::definition),
                      field(1325, "live_owner", &self::live_owner),
                      field(1326, "deployment", &self::deployment));
  }
};

/// A restart, addressed to the latest run of an instance. A finished run knows which steps are
/// incomplete, so it prepares the next run and sends that to its workflow (`admit_restart`). A run
/// in progress instead starts the step that `restart` names again.
struct restart_instance {
  static constexpr message_traits traits{.name = "restart_instance", .protocol = 1};

  model::run_policy policy = model::run_policy::restart_from_incomplete;
  model::param_map run_params;
  std::string caller;
  std::string uuid;
  std::int64_t request_time = 0;
  /// Set if a subworkflow step restarts its child. That step gets the response instead of a client.
  std::optional<child_order> child;
  model::initiator initiator; ///< with `child` only
  /// Set for the restart of a step, or of a run below. Its path leads from there up to this run.
  std::optional<model::restart_config> restart;
  std::optional<restart_version> version{}; ///< none: that of the run before
  std::optional<precondition> expected{};
  bool any_state = false; ///< in a live run, the step need not have failed. Protocol 6
  restart_review review{};

  bool is_idempotent() const { return !uuid.empty(); }

  template <class self = restart_instance>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "policy", &self::policy), field(2, "run_params", &self::run_params),
                      field(3, "caller", &self::caller), field(4, "uuid", &self::uuid),
                      field(5, "request_time", &self::request_time),
                      field(6, "child", &self::child), field(7, "initiator", &self::initiator),
                      field(8, "restart", &self::restart), field(70, "version", &self::version),
                      field(1325, "any_state", &self::any_state),
                      field(1850, "review", &self::review),
                      field(500, "expected", &self::expected));
  }
};

/// The prepared next run of an instance; the workflow numbers it and answers the client.
struct admit_restart {
  static constexpr message_traits traits{.name = "admit_restart", .protocol = 1};

  run_spec spec;
  /// The gateway's number for the client that waits for the response; 0 = none waits.
  std::uint64_t client = 0;
  std::optional<std::string> parent_owner{}; ///< of its `child_order`
  std::optional<precondition> expected{};

  template <class self = admit_restart>
  static constexpr auto fields() {
    return field_list(model::field(1, "spec", &self::spec),
                      model::field(2, "client", &self::client),
                      model::field(70, "parent_owner", &self::parent_owner),
                      model::field(500, "expected", &self::expected));
  }
};

/// Makes a version the active one, or none (`version` empty).
struct change_activation {
  static constexpr message_traits traits{.name = "change_activation", .protocol = 1};

  std::string version;
  std::string caller;
  std::optional<workflow_precondition> expected{};
  bool retires = false; ///< its file was removed; only inside a `deploy_object`

  bool is_idempotent() const { return !expected; }

  template <class self = change_activation>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "version", &self::version), field(2, "caller", &self::caller),
                      field(740, "retires", &self::retires),
                      field(501, "expected", &self::expected));
  }
};

/// Pauses or resumes a workflow. While it is paused, queued runs wait and running ones continue.
struct pause_workflow {
  static constexpr message_traits traits{.name = "pause_workflow",
                                         .protocol = 2,
                                         .idempotent = true};

  bool paused = false;
  std::string caller;
  bool discard_queued = false; ///< a resume stops the queued runs instead of starting them
  /// Nothing changes unless `workflow_state::pause_changes` still has this value.
  std::optional<std::int64_t> expected_changes{};
  /// The schedule continues after this past time. Protocol 6.
  std::optional<time_ms> schedule_after{};

  template <class self = pause_workflow>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "paused", &self::paused), field(2, "caller", &self::caller),
                      field(430, "discard_queued", &self::discard_queued),
                      field(510, "expected_changes", &self::expected_changes),
                      field(1290, "schedule_after", &self::schedule_after));
  }
};

/// Ends all queued and running runs of a workflow.
struct stop_workflow {
  static constexpr message_traits traits{.name = "stop_workflow",
                                         .protocol = 1,
                                         .idempotent = true};

  stop_kind kind = stop_kind::stop;
  std::string caller;
  std::optional<precondition> expected{};

  template <class self = stop_workflow>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "kind", &self::kind), field(2, "caller", &self::caller),
                      field(500, "expected", &self::expected));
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
  std::optional<precondition> expected{}; ///< only `run_id` is compared

  template <class self = stop_instance>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "instance_id", &self::instance_id),
                      field(2, "run_id", &self::run_id), field(3, "kind", &self::kind),
                      field(4, "caller", &self::caller), field(500, "expected", &self::expected));
  }
};

} // namespace tutti::engine
