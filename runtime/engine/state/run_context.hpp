#pragma once

#include "runtime/engine/definition/dag.hpp"
#include "runtime/engine/messages/run_handles.hpp"
#include "runtime/engine/messages/run_spec.hpp"
#include "runtime/engine/rows/row_reader.hpp"

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

/// A run or a loop in memory: its stored spec together with its compiled definition.
namespace tutti::engine {

/// The workflow whose definition has the loop: the closest above it that is no loop body itself.
const std::string& defining_workflow(const loop_spec& loop);

/// The run of that workflow in which the loop runs, as the step of its outermost loop.
entity_id defining_step(const loop_spec& loop);

/// A loop spec with its compiled body.
struct compiled_loop {
  loop_spec spec;
  workflow_ptr body;
};

/// A run as steps see it: its spec, its definition, and the loop it belongs to. Immutable, and
/// shared by the actors of the run.
class run_context {
public:
  run_context(run_spec what, workflow_ptr definition, loop_ptr around);

  const run_spec spec;
  const workflow_ptr workflow;
  const loop_ptr loop; ///< null unless an iteration

  /// The evaluated workflow parameters; those of an iteration are made on first use.
  const model::param_map& params() const;

  /// Whether it runs a call of a dynamic workflow.
  bool is_call() const { return loop && loop->spec.call_number != 0; }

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

  version_history versions() const {
    return loop && loop->spec.versions > spec.versions ? loop->spec.versions : spec.versions;
  }

  const std::string& upstream_digest() const {
    return loop ? loop->spec.upstream_digest : spec.upstream_digest;
  }

  const restart_review& review() const { return loop ? loop->spec.review : spec.review; }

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

  /// The data interval that the run, or the run above it, got when it was created.
  const std::optional<model::run_interval>& interval() const {
    return loop ? loop->spec.interval : spec.interval;
  }
  /// The workflow that has the definition: its own id, or of an iteration that around all loops.
  const std::string& defining_workflow() const;

  /// `instance_step_concurrency` of the tree (spec 04c §2).
  std::optional<std::int64_t> tree_concurrency() const;

private:
  mutable std::once_flag once_;
  mutable model::param_map made_;
};

/// The zone of the first time trigger; empty if there is none.
const std::string& first_timezone_of(const model::workflow& definition);

/// The trigger that defines the data interval of a run; null if there is none.
const model::time_trigger* schedule_of(const run_spec& spec, const model::workflow& definition);

/// A copy with only what the data interval depends on.
std::optional<model::time_trigger> schedule_to_store(const model::time_trigger* trigger);

/// The step that has started a run. @pre it has ancestors
entity_id parent_step(const model::initiator& x);

/// The closest workflow, from this one upwards, that is no loop body.
std::string pushed_workflow_of(std::string workflow_id, const model::initiator& by);

} // namespace tutti::engine
