#pragma once

#include "runtime/base/value_members.hpp"
#include "runtime/model/access/access_control.hpp"
#include "runtime/model/alerting.hpp"
#include "runtime/model/cache_policy.hpp"
#include "runtime/model/environments/values.hpp"
#include "runtime/model/flow_control.hpp"
#include "runtime/model/kept_form.hpp"
#include "runtime/model/param.hpp"
#include "runtime/model/retention.hpp"
#include "runtime/model/rules/trigger_rule.hpp"
#include "runtime/model/secret.hpp"
#include "runtime/model/signal_definition.hpp"
#include "runtime/model/template_link.hpp"
#include "runtime/model/time_trigger.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

/// Workflow and step definitions (spec 01).
namespace tutti::model {

/// Stored. Further types are not listed here: their descriptors (`step_types/`) have the numbers.
enum class step_type : std::uint8_t {
  noop = 0,
  sleep = 1,
  titus = 2,
  notebook = 3,
  kubernetes = 4,
  http = 5,
  join = 6,
  foreach = 7,
  while_ = 8,
  subworkflow = 9,
  template_ = 10,
  shell = 11,  ///< ours: a local process
  worker = 12, ///< ours: a service does the job; `sub_type` says which
};

/// Of a step that names no type. No such step is stored: a push refuses it.
inline constexpr step_type no_step_type{255};

/// The wrapper key of a step in JSON. Stored: append only.
enum class step_kind : std::uint8_t {
  step = 0,
  subworkflow = 1,
  foreach = 2,
  while_ = 3,
  template_ = 4
};

enum class failure_mode : std::uint8_t {
  fail_after_running = 0,
  fail_immediately = 1,
  ignore_failure = 2,
};

enum class criticality : std::uint8_t {
  critical = 0,
  high = 1,
  medium = 2,
  low = 3
};

/// What a run amounts to, for steps that run after it. Stored: append only.
enum class run_result : std::uint8_t {
  failure = 0, ///< FAILED or TIMED_OUT
  success = 1,
  stop = 2,
  exit = 3, ///< any of these
  /// Events during a run, which `exit` does not include.
  late = 4,
  approval = 5,
};

enum class run_rule : std::uint8_t {
  sequential = 0,
  strict_sequential = 1,
  first_only = 2,
  last_only = 3,
  parallel = 4,
  serial_latest_only = 5,
};

/// `NoOp`, `Sleep`, `Shell`, `foreach` … as the API writes them.
std::string_view to_string(step_type x);
std::string_view to_string(step_kind x);
std::string_view to_string(failure_mode x);
std::string_view to_string(criticality x);
std::string_view to_string(run_rule x);
std::string_view to_string(run_result x);
std::optional<step_type> parse_step_type(std::string_view any_case);
std::optional<step_kind> parse_step_kind(std::string_view any_case);
std::optional<failure_mode> parse_failure_mode(std::string_view any_case);
std::optional<criticality> parse_criticality(std::string_view any_case);
std::optional<run_rule> parse_run_rule(std::string_view any_case);
std::optional<run_result> parse_run_result(std::string_view any_case);

struct run_strategy {
  run_rule rule = run_rule::sequential;
  std::int64_t workflow_concurrency = 1;

  bool operator==(const run_strategy&) const = default;

  template <class self = run_strategy>
  static constexpr auto fields() {
    return field_list(field(1, "rule", &self::rule, emit::always),
                      field(2, "workflow_concurrency", &self::workflow_concurrency, emit::always));
  }
};

struct step_transition {
  std::vector<std::string> predecessors;
  ordered_map<std::string> successors; ///< step id to condition

  bool operator==(const step_transition&) const = default;

  template <class self = step_transition>
  static constexpr auto fields() {
    return field_list(field(1, "predecessors", &self::predecessors, emit::not_empty),
                      field(2, "successors", &self::successors, emit::not_empty));
  }
};

enum class backoff_type : std::uint8_t {
  exponential = 0,
  fixed = 1
};

/// `EXPONENTIAL_BACKOFF`, `FIXED_BACKOFF`.
std::string_view to_string(backoff_type x);
std::optional<backoff_type> parse_backoff_type(std::string_view any_case);

/// Members that the type does not have stay empty.
struct backoff {
  TUTTI_DECLARE_VALUE(backoff);

  backoff_type type = backoff_type::exponential;
  std::optional<parsable_long> error_retry_backoff_in_secs;
  std::optional<parsable_long> error_retry_exponent;
  std::optional<parsable_long> error_retry_limit_in_secs;
  std::optional<parsable_long> platform_retry_backoff_in_secs;
  std::optional<parsable_long> platform_retry_exponent;
  std::optional<parsable_long> platform_retry_limit_in_secs;
  std::optional<parsable_long> timeout_retry_backoff_in_secs;
  std::optional<parsable_long> timeout_retry_exponent;
  std::optional<parsable_long> timeout_retry_limit_in_secs;

  bool operator==(const backoff&) const = default;

  template <class self = backoff>
  static constexpr auto fields() {
    return field_list(
      field(1, "error_retry_backoff_in_secs", &self::error_retry_backoff_in_secs),
      field(2, "error_retry_exponent", &self::error_retry_exponent),
      field(3, "error_retry_limit_in_secs", &self::error_retry_limit_in_secs),
      field(4, "platform_retry_backoff_in_secs", &self::platform_retry_backoff_in_secs),
      field(5, "platform_retry_exponent", &self::platform_retry_exponent),
      field(6, "platform_retry_limit_in_secs", &self::platform_retry_limit_in_secs),
      field(7, "timeout_retry_backoff_in_secs", &self::timeout_retry_backoff_in_secs),
      field(8, "timeout_retry_exponent", &self::timeout_retry_exponent),
      field(9, "timeout_retry_limit_in_secs", &self::timeout_retry_limit_in_secs),
      field(10, "type", &self::type, emit::always));
  }
};

struct retry_policy {
  std::optional<parsable_long> error_retry_limit;
  std::optional<parsable_long> platform_retry_limit;
  std::optional<parsable_long> timeout_retry_limit;
  std::optional<model::backoff> backoff;
  /// Limits the retries of all kinds together, and is the default limit of each kind.
  std::optional<parsable_long> total_retry_limit{};

  bool operator==(const retry_policy&) const = default;

  template <class self = retry_policy>
  static constexpr auto fields() {
    return field_list(field(1, "error_retry_limit", &self::error_retry_limit),
                      field(2, "platform_retry_limit", &self::platform_retry_limit),
                      field(3, "timeout_retry_limit", &self::timeout_retry_limit),
                      field(770, "total_retry_limit", &self::total_retry_limit),
                      field(4, "backoff", &self::backoff));
  }
};

struct step;
struct workflow;
struct properties;

// What earlier versions stored as JSON text; text that is not readable as the member is dropped.
void adopt_signal_dependencies(raw_json&& old, step& x);
void adopt_signal_outputs(raw_json&& old, step& x);
void adopt_time_triggers(raw_json&& old, workflow& x);
void adopt_signal_triggers(raw_json&& old, workflow& x);
void adopt_alerting(raw_json&& old, properties& x);

/// A step of any kind; members that its kind does not have stay empty. JSON writes it inside an
/// object with one key, the kind, in the order of that kind (spec 01 §6.1, 05 appendix A).
struct step {
  TUTTI_DECLARE_VALUE(step);

  step_kind kind = step_kind::step;
  nullable_text id;
  std::optional<std::string> name;
  std::optional<std::string> description;
  step_transition transition;
  step_type type = step_type::noop;
  std::optional<std::string> sub_type;
  std::optional<std::string> sub_type_version;
  std::optional<model::failure_mode> failure_mode;
  std::optional<model::retry_policy> retry_policy;
  std::optional<std::vector<tag>> tags;
  std::optional<parsable_long> timeout;
  std::optional<std::vector<signal_dependency_definition>> signal_dependencies;
  std::optional<std::vector<signal_output_definition>> signal_outputs;
  std::optional<param_map> params;
  std::optional<bool> sync;
  std::optional<bool> explicit_params;
  std::optional<std::int64_t> concurrency;
  std::optional<bool> strict_ordering;
  std::optional<std::string> condition;
  std::optional<std::vector<step>> steps; ///< body of a foreach or while
  /// Failed iterations after which a foreach begins no more: a number, `10%` or `all`.
  std::optional<parsable_long> max_failures;
  /// Makes the step a hook: it runs after all others if the run has this result.
  std::optional<run_result> runs_on;
  std::optional<secret_references> secrets{};
  /// With `runs_on`: the hook runs after this step, and depends on that step's result.
  std::optional<std::string> hook_for{};
  /// An expression. If it is false, the step is skipped.
  std::optional<std::string> run_if{};
  /// Limits the wait for signals and for the previous instance.
  std::optional<parsable_long> wait_timeout{};
  /// The step requires that the previous instance has completed it.
  std::optional<bool> depends_on_past{};
  std::optional<model::trigger_rule> trigger_rule{};
  std::optional<step_lifecycle> lifecycle{};
  /// Upstream steps that must have succeeded, whatever the trigger rule.
  std::optional<std::vector<std::string>> requires_success{};
  std::optional<cache_policy> cache{};
  /// A compiler has added the step, so graphs may hide it. It has no effect on a run.
  std::optional<bool> generated{};
  std::optional<template_link> job_template{};
  /// With a template in Maestro's form: an undeclared argument or a missing template is an error,
  /// not a warning. Protocol 6.
  std::optional<bool> strict_template{};
  /// Read only by members of protocol 7, as is `waits_for_past`; see push_defaults.cpp.
  std::optional<bool> strict_outputs{};
  std::optional<std::vector<step_limit>> limits{};
  std::optional<bool> waits_for_past{};
  /// With `depends_on_past`: the previous run that exists decides alone, and must also have
  /// completed or left out these steps. Protocol 6.
  std::optional<std::vector<std::string>> past_steps{};

  bool operator==(const step&) const = default;

  /// In the order that JSON has in all kinds but templates; a kind has its own members only.
  template <class self = step>
  static constexpr auto fields() {
    return field_list(
      field(1, "kind", &self::kind), field(2, "id", &self::id), field(3, "name", &self::name),
      field(4, "description", &self::description), field(5, "transition", &self::transition),
      field(6, "type", &self::type), field(7, "sub_type", &self::sub_type),
      field(8, "sub_type_version", &self::sub_type_version), field(16, "sync", &self::sync),
      field(17, "explicit_params", &self::explicit_params),
      field(9, "failure_mode", &self::failure_mode), field(10, "retry_policy", &self::retry_policy),
      field(11, "tags", &self::tags), field(12, "timeout", &self::timeout),
      field(18, "concurrency", &self::concurrency),
      field(19, "strict_ordering", &self::strict_ordering),
      field(70, "max_failures", &self::max_failures), field(71, "runs_on", &self::runs_on),
      field(90, "secrets", &self::secrets), field(20, "condition", &self::condition),
      field(370, "hook_for", &self::hook_for), field(371, "if", &self::run_if),
      field(372, "wait_timeout", &self::wait_timeout),
      field(373, "depends_on_past", &self::depends_on_past),
      field(1310, "waits_for_past", &self::waits_for_past),
      field(1311, "past_steps", &self::past_steps), field(760, "trigger_rule", &self::trigger_rule),
      field(761, "lifecycle", &self::lifecycle),
      field(762, "requires_success", &self::requires_success), field(800, "cache", &self::cache),
      field(850, "generated", &self::generated), field(940, "job_template", &self::job_template),
      field(941, "strict_template", &self::strict_template),
      field(1035, "strict_outputs", &self::strict_outputs), field(1110, "limits", &self::limits),
      field(22, "signal_dependencies", &self::signal_dependencies),
      field(23, "signal_outputs", &self::signal_outputs), field(15, "params", &self::params),
      field(21, "steps", &self::steps));
  }

  static constexpr auto retired_fields() {
    return field_list(retired(13, &adopt_signal_dependencies), retired(14, &adopt_signal_outputs));
  }
};

struct workflow {
  TUTTI_DECLARE_VALUE(workflow);

  nullable_text id;
  std::optional<std::string> name;
  std::optional<std::string> description;
  std::optional<std::vector<tag>> tags;
  std::optional<parsable_long> timeout;
  std::optional<std::vector<time_trigger>> time_triggers;
  std::optional<std::vector<signal_trigger>> signal_triggers;
  std::optional<model::criticality> criticality;
  std::optional<std::int64_t> instance_step_concurrency;
  std::optional<param_map> params;
  std::vector<step> steps;
  /// Its runs are trials: they send no signals or events, and their children are trials too.
  std::optional<bool> trial{};
  std::optional<result_source> result_from{};
  /// Step IDs may contain `__` and start with a digit. `step__param` cannot name such a step.
  std::optional<bool> relaxed_step_ids{};
  /// Set by a push to an environment. Protocol 6.
  std::optional<environment_values> environment{};
  /// A JSON Schema for each of some params. Protocol 5.
  std::optional<ordered_map<raw_json>> param_schema{};
  /// A step with a warning fails, also in the runs below. Protocol 6.
  std::optional<bool> fail_on_warning{};
  /// Earlier IDs. A push continues the workflow that has one of them, and stores its ID in `id`.
  /// `renamed_to` then has the ID that was pushed. Protocol 6.
  std::optional<std::vector<std::string>> renamed_from{};
  std::optional<std::string> renamed_to{};
  std::optional<business_calendar> calendar{}; ///< Protocol 6
  std::optional<model::quiet_period> quiet_period{};
  /// Its triggers create a run only when that run can start. Protocol 6.
  std::optional<bool> hold_triggers{};
  /// With false, the events that are held during a pause complete no trigger.
  std::optional<bool> start_on_resume{};
  std::optional<model::run_limit> run_limit{}; ///< Protocol 7
  /// With false, `hold_triggers` holds only times, and each event queues a run. Protocol 7.
  std::optional<bool> batch_events{};
  /// No run starts for the events of a pause, and none lists them. Protocol 7.
  std::optional<bool> drop_events_while_paused{};

  bool operator==(const workflow&) const = default;

  template <class self = workflow>
  static constexpr auto fields() {
    return field_list(
      field(1, "id", &self::id), field(2, "name", &self::name),
      field(3, "description", &self::description), field(4, "tags", &self::tags),
      field(5, "timeout", &self::timeout), field(12, "time_triggers", &self::time_triggers),
      field(13, "signal_triggers", &self::signal_triggers),
      field(8, "criticality", &self::criticality), field(370, "trial", &self::trial),
      field(770, "relaxed_step_ids", &self::relaxed_step_ids),
      field(870, "fail_on_warning", &self::fail_on_warning),
      field(1110, "quiet_period", &self::quiet_period),
      field(1290, "hold_triggers", &self::hold_triggers),
      field(1291, "start_on_resume", &self::start_on_resume),
      field(1720, "batch_events", &self::batch_events),
      field(1721, "drop_events_while_paused", &self::drop_events_while_paused),
      field(1654, "run_limit", &self::run_limit), field(920, "renamed_from", &self::renamed_from),
      field(921, "renamed_to", &self::renamed_to), field(760, "result_from", &self::result_from),
      field(985, "calendar", &self::calendar),
      field(950, "environment", &self::environment, emit::stored_only),
      field(9, "instance_step_concurrency", &self::instance_step_concurrency),
      field(10, "params", &self::params), field(830, "param_schema", &self::param_schema),
      field(11, "steps", &self::steps, emit::not_empty));
  }

  static constexpr auto retired_fields() {
    return field_list(retired(6, &adopt_time_triggers), retired(7, &adopt_signal_triggers));
  }
};

/// A user: a bare text in JSON, or an object with `name` and other members.
struct user {
  nullable_text name;
  ordered_map<std::string> extras; ///< name to compact JSON text
  bool as_object = false;          ///< came as an object with a name only, and is written as one

  bool operator==(const user&) const = default;

  template <class self = user>
  static constexpr auto fields() {
    return field_list(field(1, "name", &self::name),
                      field(2, "extras", &self::extras, emit::stored_only),
                      field(3, "as_object", &self::as_object, emit::stored_only));
  }
};

struct git_info {
  std::optional<std::string> origin;
  std::optional<std::string> branch;
  std::optional<std::string> sha;
  std::optional<std::string> path;
  std::optional<std::string> author;
  std::optional<std::int64_t> timestamp;
  std::optional<bool> uncommitted_changes;

  bool operator==(const git_info&) const = default;

  template <class self = git_info>
  static constexpr auto fields() {
    return field_list(field(1, "origin", &self::origin), field(2, "branch", &self::branch),
                      field(3, "sha", &self::sha), field(4, "path", &self::path),
                      field(5, "author", &self::author), field(6, "timestamp", &self::timestamp),
                      field(7, "uncommitted_changes", &self::uncommitted_changes));
  }
};

/// Properties belong to the workflow id, not to a version (spec 01 §3).
struct properties {
  TUTTI_DECLARE_VALUE(properties);

  std::optional<user> owner;
  std::optional<model::run_strategy> run_strategy;
  std::optional<std::int64_t> step_concurrency;
  std::optional<model::alerting> alerting;
  std::optional<bool> alerting_disabled;
  std::optional<bool> signal_trigger_disabled;
  std::optional<bool> time_trigger_disabled;
  std::optional<std::string> description;
  std::optional<std::vector<tag>> tags;
  /// The time of day by which a run should have ended: `11:00` or `11:00 Europe/Berlin`.
  std::optional<std::string> due;
  std::optional<model::retention> retention;
  std::optional<model::access_control> access_control{};

  bool operator==(const properties&) const = default;

  template <class self = properties>
  static constexpr auto fields() {
    return field_list(field(1, "owner", &self::owner),
                      field(70, "access_control", &self::access_control),
                      field(2, "run_strategy", &self::run_strategy),
                      field(3, "step_concurrency", &self::step_concurrency),
                      field(10, "alerting", &self::alerting),
                      field(5, "alerting_disabled", &self::alerting_disabled),
                      field(6, "signal_trigger_disabled", &self::signal_trigger_disabled),
                      field(7, "time_trigger_disabled", &self::time_trigger_disabled),
                      field(8, "description", &self::description), field(9, "tags", &self::tags),
                      field(40, "retention", &self::retention), field(50, "due", &self::due));
  }

  template <class self = properties>
  static constexpr auto retired_fields() {
    return field_list(retired(4, &adopt_alerting));
  }
};

/// JSON: `workflow_id, create_time, author`, then the members of `properties` flat.
struct properties_snapshot {
  TUTTI_DECLARE_VALUE(properties_snapshot);

  nullable_text workflow_id;
  std::optional<std::int64_t> create_time; ///< epoch ms; the version of the snapshot
  user author;
  model::properties properties;

  bool operator==(const properties_snapshot&) const = default;

  template <class self = properties_snapshot>
  static constexpr auto fields() {
    return field_list(field(1, "workflow_id", &self::workflow_id),
                      field(2, "create_time", &self::create_time),
                      field(3, "author", &self::author, emit::not_empty),
                      field(4, "properties", &self::properties));
  }
};

struct metadata {
  nullable_text workflow_id;
  std::optional<std::int64_t> workflow_version_id;
  std::optional<std::int64_t> create_time;
  user version_author;
  std::optional<model::git_info> git_info;
  ordered_map<std::string> extras; ///< other root members of the push, name to compact JSON text

  bool operator==(const metadata&) const = default;

  template <class self = metadata>
  static constexpr auto fields() {
    return field_list(field(1, "workflow_id", &self::workflow_id),
                      field(2, "workflow_version_id", &self::workflow_version_id),
                      field(3, "create_time", &self::create_time),
                      field(4, "version_author", &self::version_author, emit::not_empty),
                      field(5, "git_info", &self::git_info),
                      field(6, "extras", &self::extras, emit::stored_only));
  }
};

struct workflow_create_request {
  TUTTI_DECLARE_VALUE(workflow_create_request);

  std::optional<model::properties> properties;
  model::workflow workflow;
  bool is_active = true;
  std::optional<model::git_info> git_info;
  ordered_map<std::string> extras;

  bool operator==(const workflow_create_request&) const = default;

  template <class self = workflow_create_request>
  static constexpr auto fields() {
    return field_list(field(1, "properties", &self::properties),
                      field(2, "workflow", &self::workflow),
                      field(3, "is_active", &self::is_active, emit::always),
                      field(4, "git_info", &self::git_info),
                      field(5, "extras", &self::extras, emit::stored_only));
  }
};

/// A stored version: what `WorkflowDefinition` needs beside the workflow's own row.
struct workflow_version {
  model::metadata metadata;
  model::workflow workflow;

  bool operator==(const workflow_version&) const = default;

  template <class self = workflow_version>
  static constexpr auto fields() {
    return field_list(field(1, "metadata", &self::metadata), field(2, "workflow", &self::workflow));
  }
};

} // namespace tutti::model
