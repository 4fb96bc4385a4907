#pragma once

#include "runtime/base/value_members.hpp"
#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/deployment_pin.hpp"
#include "runtime/engine/messages/intervals.hpp"
#include "runtime/engine/messages/leaf_counts.hpp"
#include "runtime/engine/messages/restart_review.hpp"
#include "runtime/engine/messages/run_signals.hpp"
#include "runtime/engine/messages/step_outcome.hpp"
#include "runtime/model/artifact.hpp"
#include "runtime/model/definition.hpp"
#include "runtime/model/instance.hpp"
#include "runtime/model/restart.hpp"
#include "runtime/model/signals/run_interval.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

/// The *spec* of a run: everything that is decided before its first step starts, such as the
/// version, the evaluated params, the properties of the workflow, and which steps a restart keeps.
/// The workflow builds it and sends it to the run's shard. Steps read only the spec, so a later
/// push or a change of properties does not affect a run that exists. What changes while the run
/// executes is in `run_state`.
///
/// The iterations of a loop share one `loop_spec` in each shard, and their own specs have only a
/// few fields. These types are stored and sent between nodes: append fields, and never renumber
/// them.
namespace tutti::engine {

struct run_properties;
struct run_spec;

// Convert the fields that earlier releases stored as JSON text. Text that cannot be parsed is
// dropped.
void adopt_alerting(model::raw_json&& old, run_properties& x);
void adopt_artifacts(model::raw_json&& old, run_spec& x);

/// How many runs of a workflow its run strategy allows at the same time.
constexpr std::int64_t runs_at_a_time(const model::run_strategy& x) {
  return x.rule == model::run_rule::parallel ? x.workflow_concurrency : 1;
}

/// The properties of the workflow as of the run's creation, and what the run inherits from its
/// parent.
struct run_properties {
  std::int64_t create_time = 0;
  std::string owner;
  std::optional<model::alerting> alerting;
  std::optional<std::int64_t> step_concurrency;
  std::optional<std::vector<model::tag>> tags;
  /// How many runs of the workflow may be active, as of this run's start; 0 = not known.
  std::int64_t runs_max = 0;
  /// The priority of the subworkflow step above the run. It applies to steps without a param
  /// `priority`.
  std::int64_t parent_priority = 0;
  /// The account for steps that name none. It comes from the definition, so no start can change it.
  std::string run_as{};
  /// Only the lists of params in `access_control`; absent if it has none.
  std::optional<model::access_control> param_access{};
  bool trial = false; ///< it sends no signals or events, and its children are trials too
  /// Of a trial that runs a copy of a pushed version: the workflow that has its bundles.
  std::string bundle_workflow_id{};
  bool bypass_cache = false; ///< also in its children
  /// From a run above. See `fails_on_warning`.
  bool inherits_fail_on_warning = false;
  std::optional<deployment_pin> deployment{};
  std::string alerting_owner{}; ///< from a run above. See `alerting_owner_of`
  std::optional<std::vector<std::string>> partition_keys{}; ///< of the run around a loop
  /// The run started beside runs of another version or with other properties, or in a borrowed
  /// slot. Their steps may then count differently toward the workflow's limit
  /// (`step/workflow_limit.hpp`).
  bool has_unlike_runs = false;

  bool operator==(const run_properties&) const = default;

  /// Takes `launch_run::unlike_runs_max`.
  void set_unlike_runs(std::int64_t count_max) {
    has_unlike_runs = count_max != 0;
    if (has_unlike_runs)
      runs_max = count_max;
  }

  template <class Self = run_properties>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "create_time", &Self::create_time), field(2, "owner", &Self::owner),
                      field(6, "alerting", &Self::alerting),
                      field(4, "step_concurrency", &Self::step_concurrency),
                      field(5, "tags", &Self::tags), field(7, "runs_max", &Self::runs_max),
                      field(400, "parent_priority", &Self::parent_priority),
                      field(20, "run_as", &Self::run_as), field(370, "trial", &Self::trial),
                      field(530, "bundle_workflow_id", &Self::bundle_workflow_id),
                      field(800, "bypass_cache", &Self::bypass_cache),
                      field(870, "inherits_fail_on_warning", &Self::inherits_fail_on_warning),
                      field(880, "deployment", &Self::deployment),
                      field(920, "alerting_owner", &Self::alerting_owner),
                      field(960, "partition_keys", &Self::partition_keys),
                      field(1300, "has_unlike_runs", &Self::has_unlike_runs),
                      field(110, "param_access", &Self::param_access));
  }

  static constexpr auto retired_fields() { return field_list(model::retired(3, &adopt_alerting)); }
};

/// Whether the runs of an instance may have different versions. Stored: append only.
enum class version_history : std::uint8_t {
  one_version = 0,
  /// An earlier restart has changed the version, or has made an approval ask again. In both cases,
  /// complete steps may be downstream of incomplete ones.
  changed_earlier = 1,
  /// This restart has named a version, so the subworkflows that it continues are updated too.
  changed_now = 2,
};

/// A loop as all its iterations share it: one row per shard that runs some of them.
struct loop_spec {
  TUTTI_DECLARE_VALUE(loop_spec);

  /// The generated workflow ID under which the iterations are stored, and their run number there.
  std::string inline_id;
  std::int64_t inline_run = 1;
  entity_id parent;     ///< the foreach step
  model::workflow body; ///< id = inline id; steps = body of the loop
  model::param_map
    params; ///< evaluated: the parent's, then the loop step's own, without loop_params
  /// Name to array; ranges stay ranges. A long list has its positions here: see `loop_items`.
  model::value_map loop_values;
  model::initiator initiator;
  std::string correlation_id;
  std::int64_t version_id = 0;
  std::int64_t internal_id = 0;
  std::int64_t group_info = 0;
  run_properties properties;
  model::run_policy policy = model::run_policy::start_fresh_new_run;
  std::int64_t create_time = 0;
  /// Restart: iterations up to this number have earlier runs, whose completed work is kept.
  std::int64_t ancestor_iterations = 0;
  std::int64_t run_ts = 0; ///< the logical time, which a run shares with all runs below it
  /// What the parameters `workflow_id` and `owner` say: those of the instance with the loop.
  std::string shown_workflow_id;
  std::string shown_owner;
  /// Set for the restart of one iteration. The restart path ends with that iteration, and no other
  /// iteration uses this.
  std::optional<model::restart_config> restart;
  std::string first_timezone; ///< of the time triggers of the workflow with the loop
  /// For an iteration that was restarted while its loop kept running: the run of the loop whose
  /// loop part counts the iteration. 0 = `inline_run`.
  std::int64_t counted_in = 0;
  std::optional<run_signals> signals; ///< that started the run with the loop
  version_history versions = version_history::one_version;
  /// The origins of the loop values, where they are not 0.
  ordered_map<model::param_origin> value_origins;
  /// What the body reads of steps before the loop, by `step__param`.
  model::param_map outer_params{};
  std::optional<model::time_trigger> schedule{}; ///< defines the data interval
  std::optional<model::run_interval> interval{};
  std::string upstream_digest{}; ///< as in `run_spec`
  /// The body has an approval, and steps outside the loop follow it.
  bool guards_later_steps = false;
  /// Not 0 for a call of a dynamic workflow. `parent` is then the *driver*, the step that runs the
  /// workflow's function, and the only iteration executes the call with this number.
  std::int64_t call_number = 0;
  /// The inline ID of the call with the same key that a restart has discarded; may be empty.
  std::string replaced_call_id{};
  /// Set if the only iteration runs the jobs of a template. As in `template_link`.
  std::optional<model::string_map> template_outputs{};
  restart_review review{};

  template <class Self = loop_spec>
  static constexpr auto fields() {
    using model::field;
    return field_list(
      field(1, "inline_id", &Self::inline_id), field(2, "inline_run", &Self::inline_run),
      field(3, "parent", &Self::parent), field(4, "body", &Self::body),
      field(5, "params", &Self::params), field(6, "loop_values", &Self::loop_values),
      field(7, "initiator", &Self::initiator), field(8, "correlation_id", &Self::correlation_id),
      field(9, "version_id", &Self::version_id), field(10, "internal_id", &Self::internal_id),
      field(11, "group_info", &Self::group_info), field(12, "properties", &Self::properties),
      field(13, "policy", &Self::policy), field(14, "create_time", &Self::create_time),
      field(15, "ancestor_iterations", &Self::ancestor_iterations),
      field(16, "run_ts", &Self::run_ts), field(17, "shown_workflow_id", &Self::shown_workflow_id),
      field(18, "shown_owner", &Self::shown_owner), field(19, "restart", &Self::restart),
      field(20, "first_timezone", &Self::first_timezone), field(370, "schedule", &Self::schedule),
      field(650, "interval", &Self::interval), field(110, "value_origins", &Self::value_origins),
      field(30, "counted_in", &Self::counted_in), field(31, "signals", &Self::signals),
      field(70, "versions", &Self::versions), field(520, "upstream_digest", &Self::upstream_digest),
      field(521, "guards_later_steps", &Self::guards_later_steps),
      field(790, "call_number", &Self::call_number),
      field(791, "replaced_call_id", &Self::replaced_call_id),
      field(940, "template_outputs", &Self::template_outputs), field(1850, "review", &Self::review),
      field(100, "outer_params", &Self::outer_params));
  }
};

/// A step of an earlier run that a restarted run does not run again.
struct carried_step {
  std::string step_id;
  std::int64_t run_id = 0;
  model::step_status status = model::step_status::not_created;
  std::int64_t start_time = 0;
  std::int64_t end_time = 0;
  std::optional<outcome_details> details{};
  bool has_warnings = false;

  bool operator==(const carried_step&) const = default;

  template <class Self = carried_step>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "step_id", &Self::step_id), field(2, "run_id", &Self::run_id),
                      field(3, "status", &Self::status), field(4, "start_time", &Self::start_time),
                      field(5, "end_time", &Self::end_time), field(760, "details", &Self::details),
                      field(870, "has_warnings", &Self::has_warnings));
  }
};

/// The step that a trial runs, and the instance from which it has copied the other steps.
struct single_step_source {
  std::string step_id{};
  std::string workflow_id{};
  std::int64_t instance_id = 0;

  bool operator==(const single_step_source&) const = default;

  template <class Self = single_step_source>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "step_id", &Self::step_id),
                      field(2, "workflow_id", &Self::workflow_id),
                      field(3, "instance_id", &Self::instance_id));
  }
};

/// What a run was before a restart moved it to another version while it was in progress.
struct earlier_version {
  std::int64_t version_id = 0;
  std::string spec{};                   ///< an encoded `run_spec`
  ordered_map<std::int64_t> attempts{}; ///< the latest one of each step at that time

  template <class Self = earlier_version>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "version_id", &Self::version_id), field(2, "spec", &Self::spec),
                      field(3, "attempts", &Self::attempts));
  }
};

/// The immutable part of a run. For an iteration only the first members are set: the rest comes
/// from its `loop_spec`, so that a million of them cost little.
struct run_spec {
  TUTTI_DECLARE_VALUE(run_spec);

  std::string workflow_id;
  std::int64_t instance_id = 0;
  std::int64_t run_id = 0;
  std::string uuid;
  std::int64_t create_time = 0;
  bool iteration = false;
  std::int64_t request_time = 0;
  std::int64_t version_id = 0;
  std::int64_t internal_id = 0;
  std::int64_t group_info = 0;
  std::string correlation_id;
  model::run_policy policy = model::run_policy::start_fresh_new_run;
  model::initiator initiator;
  model::param_map run_params;
  model::param_map params; ///< evaluated
  std::optional<std::vector<model::tag>> runtime_tags;
  std::optional<model::artifact_map> artifacts;
  run_properties properties;
  std::int64_t timeout_ms = 0; ///< 0 = the default of ten days
  bool explicit_timeout = false;
  /// The run is a restart that keeps earlier results. `dag_of_run` derives the steps that it
  /// executes from `start_steps`. Otherwise it executes all steps.
  bool partial = false;
  std::vector<std::string> start_steps;
  /// Restart: the latest result of each step in the earlier runs of the instance.
  std::vector<carried_step> carried;
  /// With `partial`: the status of the run before.
  std::optional<model::run_status> baseline_status;
  /// RUN_TS of the first run, which all runs of an instance and of its tree share;
  /// 0 = `create_time`.
  std::int64_t run_ts = 0;
  /// Iteration of a while: its loop values.
  model::value_map loop_values;
  /// Iteration of a foreach: its item of each long list. Protocol 6.
  model::value_map loop_items{};
  /// A subworkflow or template step has started it, the last ancestor of its initiator.
  bool is_child = false;
  /// What the params `workflow_id` and `owner` show in a child whose parent step has passed on all
  /// its params: the parent's values. Empty = the run's own.
  std::string shown_workflow_id;
  std::string shown_owner;
  /// In a child run, replaces the definition's `instance_step_concurrency`.
  std::optional<std::int64_t> tree_concurrency;
  /// Set if the restart was requested for a step, or for a run below this one. Its path leads from
  /// that target up to this run. An iteration that has it has a `policy` of its own.
  std::optional<model::restart_config> restart;
  /// Child of a step: the zone of its parent. Without `shown_workflow_id`, empty = its own.
  std::string first_timezone;
  /// The signal events that started this run, an earlier run of the instance, or the run above.
  std::optional<run_signals> signals;
  version_history versions = version_history::one_version;
  /// Warnings about the start. For a restart, notes on what it repeats, which are no warnings of
  /// the run.
  std::vector<std::string> warnings{};
  /// Restart: what the API shows as `run_properties`, if `properties` has newer limits.
  std::optional<run_properties> shown_properties{};
  std::int64_t backfill_id = 0; ///< the backfill that created the instance; 0 = none
  /// Defines the data interval, if the first trigger of the definition does not.
  std::optional<model::time_trigger> schedule{};
  std::optional<model::run_interval> interval{}; ///< absent before protocol 5
  bool has_past_key = false;         ///< the records of its workflow decide `depends_on_past`
  std::int64_t past_instance_id = 0; ///< what `depends_on_past` refers to without them
  /// Restart: approvals, and loops with approvals, whose earlier answers do not apply to this run.
  std::vector<std::string> asked_again{};
  /// Child of a step: changes when a step upstream of that step runs again.
  std::string upstream_digest{};
  std::optional<single_step_source> single_step{};
  /// The calls of templates that have changed since the version was pushed.
  std::vector<model::step> relinked_calls{};
  std::vector<earlier_version> earlier_versions{}; ///< the oldest first. Protocol 6
  restart_review review{};                         ///< an iteration has that of its loop

  template <class Self = run_spec>
  static constexpr auto fields() {
    using model::field;
    return field_list(
      field(1, "workflow_id", &Self::workflow_id), field(2, "instance_id", &Self::instance_id),
      field(3, "run_id", &Self::run_id), field(4, "uuid", &Self::uuid),
      field(5, "create_time", &Self::create_time), field(6, "iteration", &Self::iteration),
      field(7, "request_time", &Self::request_time), field(8, "version_id", &Self::version_id),
      field(9, "internal_id", &Self::internal_id), field(10, "group_info", &Self::group_info),
      field(11, "correlation_id", &Self::correlation_id), field(12, "policy", &Self::policy),
      field(13, "initiator", &Self::initiator), field(14, "run_params", &Self::run_params),
      field(15, "params", &Self::params), field(16, "runtime_tags", &Self::runtime_tags),
      field(30, "artifacts", &Self::artifacts), field(18, "properties", &Self::properties),
      field(19, "timeout_ms", &Self::timeout_ms),
      field(20, "explicit_timeout", &Self::explicit_timeout), field(21, "partial", &Self::partial),
      field(22, "start_steps", &Self::start_steps), field(23, "carried", &Self::carried),
      field(24, "baseline_status", &Self::baseline_status), field(25, "run_ts", &Self::run_ts),
      field(26, "loop_values", &Self::loop_values), field(1075, "loop_items", &Self::loop_items),
      field(27, "shown_workflow_id", &Self::shown_workflow_id),
      field(28, "shown_owner", &Self::shown_owner),
      field(29, "tree_concurrency", &Self::tree_concurrency),
      field(31, "is_child", &Self::is_child), field(32, "restart", &Self::restart),
      field(33, "first_timezone", &Self::first_timezone), field(40, "signals", &Self::signals),
      field(100, "warnings", &Self::warnings),
      field(101, "shown_properties", &Self::shown_properties),
      field(125, "backfill_id", &Self::backfill_id), field(370, "schedule", &Self::schedule),
      field(371, "past_instance_id", &Self::past_instance_id),
      field(650, "interval", &Self::interval), field(651, "has_past_key", &Self::has_past_key),
      field(530, "single_step", &Self::single_step), field(520, "asked_again", &Self::asked_again),
      field(521, "upstream_digest", &Self::upstream_digest),
      field(1325, "earlier_versions", &Self::earlier_versions),
      field(1850, "review", &Self::review), field(940, "relinked_calls", &Self::relinked_calls),
      field(70, "versions", &Self::versions));
  }

  static constexpr auto retired_fields() {
    return field_list(model::retired(17, &adopt_artifacts));
  }
};

} // namespace tutti::engine
