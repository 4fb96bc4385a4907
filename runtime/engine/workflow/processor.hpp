#pragma once

#include "runtime/engine/machine/slice_budget.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/workflow/entity.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

/// What the rules of a workflow share; each topic has a file of its own (`workflow_*.cpp`).
namespace tutti::engine::workflow_rules {

using run_id = std::pair<std::int64_t, std::int64_t>; ///< instance, run

/// How many compiled definitions stay in memory.
inline constexpr std::size_t definitions_max = 4;

error not_found(const std::string& workflow_id);

model::run_strategy strategy_of(const workflow_state& state);

/// One call of `decide`: collects events, evolves as it goes, and gathers what follows.
class judge {
public:
  judge(workflow_memory& memory, const surroundings& around) : mem_(memory), around_(around) {}

  status handle(const message& what);

  workflow_decision take() { return std::move(todo_); }

private:
  status dispatch(const message& what);

  // -- requests ---------------------------------------------------------------------------------

  status on_push(const push_definition& x);
  status on_start(const start_run& x);
  status on_restart(const admit_restart& x);
  status on_activation(const change_activation& x);
  status on_pause(const pause_workflow& x);
  status on_stop_all(const stop_workflow& x);
  status on_stop(const stop_instance& x);
  status on_ended(const run_ended& x);
  status on_properties(const change_properties& x);
  status on_tag(const change_tag& x);
  status on_unblock(const unblock_runs& x);
  status on_delete(const delete_workflow& x);
  status on_breakpoint(const change_breakpoint& x);
  status on_timer(const timer_fired& x);
  status on_purged(const shard_purged& x);
  status on_terminate_child(const terminate_child& x);
  status tell_known(const start_run& order, const rows::run_reference& known);
  status on_time(const timer_fired& x);

  // -- pieces -----------------------------------------------------------------------------------

  status refuse(error why) {
    todo_.out.refusal = std::move(why);
    return unit{};
  }

  void happen(workflow_event event) {
    evolve(mem_, event, around_.now);
    remember(event);
    todo_.events.push_back(std::move(event));
  }

  void remember(const workflow_event& event);

  result<std::int64_t> resolve(const std::string& text) const;
  result<std::optional<model::workflow_version>> read_version(std::int64_t version) const;
  result<workflow_ptr> definition_of(std::int64_t version);
  result<std::optional<run_summary>> summary_of(run_id run) const;
  result<std::optional<run_id>> latest_run(std::int64_t instance) const;
  result<std::optional<rows::run_reference>> request_of(const std::string& uuid) const;

  status admit(run_spec spec, std::int64_t version, const model::initiator& by,
               std::uint64_t client);
  std::optional<std::string> refusal_of_strategy(const run_spec& spec) const;
  status admit_failed(run_spec spec, const model::initiator& by, const error& why);
  /// Of a request that began a run before.
  void answer_known(const run_spec& twin, const rows::run_reference& known,
                    model::timeline_event event, std::uint64_t client);
  void answer_started(const run_spec& spec, start_status how, model::timeline_event event,
                      std::uint64_t client);
  status make_room(const run_spec& spec);
  void free_tags_above(const run_spec& queued);
  status displace_queue(const std::string& why);
  void end_queued(run_id run, run_summary next, terminate_run how, std::int64_t clearings);
  status send_create(run_spec spec, create_run order);
  status dequeue();
  bool may_run_at_once() const;
  std::int64_t room() const;
  void terminate(run_id run, terminate_run how);

  void note(const std::string& author, std::string log) {
    happen(workflow_note{mem_.state.note_count + 1, around_.now, author, std::move(log)});
  }

  status stop_queue(queue_stop order);
  status continue_stops();
  status stop_slice(queue_stops stops);
  result<bool> stop_at_cursor(const queue_stop& order, slice_budget& budget);
  void answer_stop(queue_stop& order);

  status keep_schedule();
  void set_schedule(std::optional<schedule_state> next);
  status start_due(schedule_state& schedule, const model::workflow& definition);
  result<bool> more_is_due(const schedule_state& schedule, const model::workflow& definition,
                           const std::vector<due_run>& runs,
                           const std::set<std::string>& requests) const;

  void tell_breakpoints(change_breakpoint order);
  status set_triggers();
  result<std::optional<error>> trigger_flaw(const start_run& x, std::int64_t version);
  void note_refused_trigger(const start_run& x, const error& why);

  void purge_more(workflow_deletion now);
  status unblock_all(const std::string& caller);
  status unblock_one(run_id run, run_summary failed, const std::string& caller);
  std::optional<error> strategy_conflict(const model::properties& next) const;
  status change_snapshot(model::properties next, const model::user& author);
  result<std::optional<run_id>> action_target(std::int64_t instance, std::int64_t run);

  std::string activation_text(std::int64_t previous, std::int64_t next) const;
  model::properties_snapshot merged(const push_definition& x) const;

  workflow_memory& mem_;
  const surroundings& around_;
  workflow_decision todo_;
  /// Runs that were admitted just now: their rows come with the end of the decision.
  std::map<run_id, run_summary> admitted_;
  /// A later run of the same time triggers is due as well.
  bool superseded_ = false;
};

} // namespace tutti::engine::workflow_rules
