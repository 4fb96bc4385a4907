#pragma once

#include "runtime/base/value_members.hpp"
#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/intervals.hpp"
#include "runtime/engine/run/dag.hpp"
#include "runtime/engine/run/signals.hpp"
#include "runtime/model/artifact.hpp"
#include "runtime/model/instance.hpp"
#include "runtime/model/restart.hpp"

#include <array>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

/// What a run is made of and never changes afterwards.
namespace tutti::engine {

/// Counts of leaf steps by status (spec 04a §9); index = `model::step_status`.
struct leaf_counts {
  ordered_map<std::int64_t> by_status;

  void add(model::step_status status, std::int64_t n) {
    if (n != 0)
      by_status[model::to_string(status)] += n;
  }

  void add(const leaf_counts& other) {
    for (const auto& [name, n] : other.by_status)
      if ((by_status[name] += n) == 0)
        by_status.erase(name);
  }

  void subtract(const leaf_counts& other) {
    for (const auto& [name, n] : other.by_status)
      if ((by_status[name] -= n) == 0)
        by_status.erase(name);
  }

  std::int64_t total() const {
    std::int64_t n = 0;
    for (const auto& x : by_status)
      n += x.second;
    return n;
  }

  bool operator==(const leaf_counts&) const = default;

  template <class self = leaf_counts>
  static constexpr auto fields() {
    return field_list(model::field(1, "by_status", &self::by_status));
  }
};

struct run_properties;
struct run_spec;

// What earlier versions stored as JSON text; text that is not readable as the member is dropped.
void adopt_alerting(model::raw_json&& old, run_properties& x);
void adopt_artifacts(model::raw_json&& old, run_spec& x);

/// How many runs of a workflow its run strategy lets go on at a time.
constexpr std::int64_t runs_at_a_time(const model::run_strategy& x) {
  return x.rule == model::run_rule::parallel ? x.workflow_concurrency : 1;
}

/// The properties snapshot as a run keeps it (spec 04a §2 `run_properties`).
struct run_properties {
  std::int64_t create_time = 0;
  std::string owner;
  std::optional<model::alerting> alerting;
  std::optional<std::int64_t> step_concurrency;
  std::optional<std::vector<model::tag>> tags;
  /// `runs_at_a_time` when the run was made; 0 = not known.
  std::int64_t runs_max = 0;
  /// Of the subworkflow step above the run; for steps that see no param `priority`.
  std::int64_t parent_priority = 0;
  /// For steps that name no account. From the definition, so that no start can change it.
  std::string run_as{};
  /// Only the lists of params in `access_control`; absent if it has none.
  std::optional<model::access_control> param_access{};
  bool trial = false; ///< it sends no signals, because it or a run above it is a trial

  bool operator==(const run_properties&) const = default;

  template <class self = run_properties>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "create_time", &self::create_time), field(2, "owner", &self::owner),
                      field(6, "alerting", &self::alerting),
                      field(4, "step_concurrency", &self::step_concurrency),
                      field(5, "tags", &self::tags), field(7, "runs_max", &self::runs_max),
                      field(400, "parent_priority", &self::parent_priority),
                      field(20, "run_as", &self::run_as), field(370, "trial", &self::trial),
                      field(110, "param_access", &self::param_access));
  }

  static constexpr auto retired_fields() { return field_list(model::retired(3, &adopt_alerting)); }
};

/// Whether the runs of an instance may have different versions. Stored: append only.
enum class version_history : std::uint8_t {
  one_version = 0,
  changed_earlier = 1,
  /// This restart named a version, so subworkflows that it continues take today's, too.
  changed_now = 2,
};

/// A loop as all its iterations share it: one row per shard that runs some of them.
struct loop_spec {
  TUTTI_DECLARE_VALUE(loop_spec);

  std::string inline_id;
  std::int64_t inline_run = 1;
  entity_id parent;     ///< the foreach step
  model::workflow body; ///< id = inline id; steps = body of the loop
  model::param_map
    params; ///< evaluated: the parent's, then the loop step's own, without loop_params
  model::value_map loop_values; ///< name to array; ranges stay ranges
  model::initiator initiator;
  std::string correlation_id;
  std::int64_t version_id = 0;
  std::int64_t internal_id = 0;
  std::int64_t group_info = 0;
  run_properties properties;
  model::run_policy policy = model::run_policy::start_fresh_new_run;
  std::int64_t create_time = 0;
  /// Restart: iterations up to this number have earlier runs; what those completed is not run
  /// again (spec 04c §3.4).
  std::int64_t ancestor_iterations = 0;
  std::int64_t run_ts = 0; ///< RUN_TS of the tree
  /// What the parameters `workflow_id` and `owner` say: those of the instance with the loop.
  std::string shown_workflow_id;
  std::string shown_owner;
  /// Restart of one iteration: the path ends with it, and it alone takes this.
  std::optional<model::restart_config> restart;
  std::string first_timezone; ///< of the time triggers of the workflow with the loop
  /// Of an iteration that began again while the loop went on: the run of the loop, whose part
  /// counts it; 0 = its own.
  std::int64_t counted_in = 0;
  std::optional<run_signals> signals; ///< that started the run with the loop
  version_history versions = version_history::one_version;
  /// The origins of the loop values, where they are not 0.
  ordered_map<model::param_origin> value_origins;
  /// What the body reads of steps before the loop, by `step__param`.
  model::param_map outer_params{};
  std::optional<model::time_trigger> schedule{}; ///< defines the data interval

  template <class self = loop_spec>
  static constexpr auto fields() {
    using model::field;
    return field_list(
      field(1, "inline_id", &self::inline_id), field(2, "inline_run", &self::inline_run),
      field(3, "parent", &self::parent), field(4, "body", &self::body),
      field(5, "params", &self::params), field(6, "loop_values", &self::loop_values),
      field(7, "initiator", &self::initiator), field(8, "correlation_id", &self::correlation_id),
      field(9, "version_id", &self::version_id), field(10, "internal_id", &self::internal_id),
      field(11, "group_info", &self::group_info), field(12, "properties", &self::properties),
      field(13, "policy", &self::policy), field(14, "create_time", &self::create_time),
      field(15, "ancestor_iterations", &self::ancestor_iterations),
      field(16, "run_ts", &self::run_ts), field(17, "shown_workflow_id", &self::shown_workflow_id),
      field(18, "shown_owner", &self::shown_owner), field(19, "restart", &self::restart),
      field(20, "first_timezone", &self::first_timezone),
      field(370, "schedule", &self::schedule),
      field(110, "value_origins", &self::value_origins), field(30, "counted_in", &self::counted_in),
      field(31, "signals", &self::signals), field(70, "versions", &self::versions),
      field(100, "outer_params", &self::outer_params));
  }
};

/// The workflow whose definition has the loop: the closest above it that is no loop body itself.
const std::string& defining_workflow(const loop_spec& loop);

/// The run of that workflow in which the loop runs, as the step of its outermost loop.
entity_id defining_step(const loop_spec& loop);

/// A loop spec with its compiled body.
struct compiled_loop {
  loop_spec spec;
  workflow_ptr body;
};

using loop_ptr = std::shared_ptr<const compiled_loop>;

/// A step of an earlier run that a restarted run does not run again.
struct carried_step {
  std::string step_id;
  std::int64_t run_id = 0;
  model::step_status status = model::step_status::not_created;
  std::int64_t start_time = 0;
  std::int64_t end_time = 0;

  bool operator==(const carried_step&) const = default;

  template <class self = carried_step>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "step_id", &self::step_id), field(2, "run_id", &self::run_id),
                      field(3, "status", &self::status), field(4, "start_time", &self::start_time),
                      field(5, "end_time", &self::end_time));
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
  /// Restart: the steps that run in this run (empty on a fresh run = all).
  bool partial = false;
  std::vector<std::string> start_steps;
  /// Restart: the aggregated view of the runs before (spec 04a §10).
  std::vector<carried_step> carried;
  std::optional<model::run_status> baseline_status;
  /// RUN_TS of the first run, which all runs of an instance and of its tree share;
  /// 0 = `create_time`.
  std::int64_t run_ts = 0;
  /// Iteration of a while: its loop values.
  model::value_map loop_values;
  /// A subworkflow or template step has started it, the last ancestor of its initiator.
  bool is_child = false;
  /// Child of a step that handed on all parameters: what `workflow_id` and `owner` say, those of
  /// the parent. Empty = its own.
  std::string shown_workflow_id;
  std::string shown_owner;
  /// Child of a step: takes the place of the definition's `instance_step_concurrency`.
  std::optional<std::int64_t> tree_concurrency;
  /// Restart that was asked of a step or of a run below: the path ends with this run. An iteration
  /// that has it has a `policy` of its own.
  std::optional<model::restart_config> restart;
  /// Child of a step: the zone of its parent. Without `shown_workflow_id`, empty = its own.
  std::string first_timezone;
  /// That started it, an earlier run of the instance, or the run above.
  std::optional<run_signals> signals;
  version_history versions = version_history::one_version;
  /// Restart: where the work that it keeps no longer matches the run.
  std::vector<std::string> warnings{};
  /// Restart: what the API shows as `run_properties`, if `properties` has newer limits.
  std::optional<run_properties> shown_properties{};
  std::int64_t backfill_id = 0; ///< the backfill that created the instance; 0 = none
  /// Defines the data interval, if the first trigger of the definition does not.
  std::optional<model::time_trigger> schedule{};
  std::int64_t past_instance_id = 0; ///< that `depends_on_past` refers to; 0 = none

  template <class self = run_spec>
  static constexpr auto fields() {
    using model::field;
    return field_list(
      field(1, "workflow_id", &self::workflow_id), field(2, "instance_id", &self::instance_id),
      field(3, "run_id", &self::run_id), field(4, "uuid", &self::uuid),
      field(5, "create_time", &self::create_time), field(6, "iteration", &self::iteration),
      field(7, "request_time", &self::request_time), field(8, "version_id", &self::version_id),
      field(9, "internal_id", &self::internal_id), field(10, "group_info", &self::group_info),
      field(11, "correlation_id", &self::correlation_id), field(12, "policy", &self::policy),
      field(13, "initiator", &self::initiator), field(14, "run_params", &self::run_params),
      field(15, "params", &self::params), field(16, "runtime_tags", &self::runtime_tags),
      field(30, "artifacts", &self::artifacts), field(18, "properties", &self::properties),
      field(19, "timeout_ms", &self::timeout_ms),
      field(20, "explicit_timeout", &self::explicit_timeout), field(21, "partial", &self::partial),
      field(22, "start_steps", &self::start_steps), field(23, "carried", &self::carried),
      field(24, "baseline_status", &self::baseline_status), field(25, "run_ts", &self::run_ts),
      field(26, "loop_values", &self::loop_values),
      field(27, "shown_workflow_id", &self::shown_workflow_id),
      field(28, "shown_owner", &self::shown_owner),
      field(29, "tree_concurrency", &self::tree_concurrency),
      field(31, "is_child", &self::is_child), field(32, "restart", &self::restart),
      field(33, "first_timezone", &self::first_timezone), field(40, "signals", &self::signals),
      field(100, "warnings", &self::warnings),
      field(101, "shown_properties", &self::shown_properties),
      field(125, "backfill_id", &self::backfill_id),
      field(370, "schedule", &self::schedule),
      field(371, "past_instance_id", &self::past_instance_id),
      field(70, "versions", &self::versions));
  }

  static constexpr auto retired_fields() {
    return field_list(model::retired(17, &adopt_artifacts));
  }
};

/// A run as steps see it: its spec, its definition, and the loop it belongs to. Immutable, and
/// shared by the actors of the run.
class run_context {
public:
  run_context(run_spec what, workflow_ptr definition, loop_ptr around)
    : spec(std::move(what)),
      workflow(std::move(definition)),
      loop(std::move(around)) {}

  const run_spec spec;
  const workflow_ptr workflow;
  const loop_ptr loop; ///< null unless an iteration

  /// The evaluated workflow parameters; those of an iteration are made on first use.
  const model::param_map& params() const;

  const run_properties& properties() const {
    return loop ? loop->spec.properties : spec.properties;
  }

  const model::initiator& initiator() const { return loop ? loop->spec.initiator : spec.initiator; }

  const std::optional<run_signals>& signals() const {
    return loop ? loop->spec.signals : spec.signals;
  }

  const std::string& correlation_id() const {
    return loop ? loop->spec.correlation_id : spec.correlation_id;
  }

  std::int64_t version_id() const { return loop ? loop->spec.version_id : spec.version_id; }

  version_history versions() const { return loop ? loop->spec.versions : spec.versions; }

  bool version_changed() const { return versions() != version_history::one_version; }

  std::int64_t internal_id() const { return loop ? loop->spec.internal_id : spec.internal_id; }

  std::int64_t group_info() const { return loop ? loop->spec.group_info : spec.group_info; }

  /// What RUN_TS and the dates made of it begin with: one moment for all runs of an instance and
  /// for the whole tree below it (spec 02 §5, §6).
  std::int64_t run_ts() const {
    auto own = spec.run_ts != 0 ? spec.run_ts : spec.create_time;
    return loop && loop->spec.run_ts != 0 ? loop->spec.run_ts : own;
  }

  /// An iteration that earlier runs have not left behind begins anew, whatever the policy of its
  /// loop (spec 04c §3.4).
  model::run_policy policy() const {
    if (!loop || spec.restart)
      return spec.policy;
    const auto all = loop->spec.policy;
    return spec.partial || model::is_fresh(all) ? all : model::run_policy::restart_from_beginning;
  }

  /// What the parameter `workflow_id` says (spec 02 §6.2): the id of the workflow itself, or what
  /// the parent of an iteration or subworkflow has handed on.
  const std::string& shown_workflow_id() const;

  /// The same for `owner`.
  const std::string& shown_owner() const;

  /// The zone of the first time trigger, of the workflow itself or handed on as `shown_owner` is;
  /// empty = UTC. Dates of the run are told in it (spec 02 §12.1).
  const std::string& first_timezone() const;
  /// The trigger that defines the data interval; null if there is none.
  const model::time_trigger* schedule() const;
  /// The workflow that has the definition: its own id, or of an iteration that around all loops.
  const std::string& defining_workflow() const;

  /// `instance_step_concurrency` of the tree (spec 04c §2).
  std::optional<std::int64_t> tree_concurrency() const;

private:
  mutable std::once_flag once_;
  mutable model::param_map made_;
};

using run_ptr = std::shared_ptr<const run_context>;

/// The zone of the first time trigger; empty if there is none.
const std::string& first_timezone_of(const model::workflow& definition);

/// The trigger that defines the data interval of a run; null if there is none.
const model::time_trigger* schedule_of(const run_spec& spec, const model::workflow& definition);

/// A copy with only what the data interval depends on.
std::optional<model::time_trigger> schedule_to_store(const model::time_trigger* trigger);

/// The step that has started a run. @pre it has ancestors
entity_id parent_step(const model::initiator& x);

/// A step that has ended, as the steps behind it know it.
struct known_step {
  std::string step_id;
  std::shared_ptr<const model::param_map> params; ///< evaluated; may be null
  model::step_status status = model::step_status::not_created;
  std::int64_t end_time = 0;
  std::int64_t attempt = 0;
  std::string step_uuid;
};

/// Those with parameters, or all of them where a definition asks for more.
using step_params = std::vector<known_step>;

/// The closest workflow, from this one upwards, that is no loop body.
std::string pushed_workflow_of(std::string workflow_id, const model::initiator& by);

} // namespace tutti::engine
