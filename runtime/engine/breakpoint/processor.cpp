#include "runtime/engine/breakpoint/entity.hpp"

#include "runtime/engine/rows/rows.hpp"
#include "runtime/model/stored.hpp"

#include <algorithm>

namespace tutti::engine {

namespace {

/// Changes that wait for other shards; more are refused.
constexpr std::size_t changes_max = 100;
/// Attempts that go on at a time, so that one decision stays small.
constexpr std::int64_t resumed_max = 200;

std::string identifier(const std::string& workflow_id, std::int64_t version, std::int64_t instance,
                       std::int64_t run, const std::string& step, std::int64_t attempt) {
  auto number = [](std::int64_t x) { return "[" + std::to_string(x) + "]"; };
  return "[" + workflow_id + "]" + number(version) + number(instance) + number(run) + "[" + step
         + "]" + number(attempt);
}

/// One call of `decide`.
class breakpoint_judge {
public:
  breakpoint_judge(breakpoints_memory& memory, const surroundings& around)
    : mem_(memory),
      around_(around) {}

  outcome take() {
    if (changed_)
      write();
    return std::move(out_);
  }

  // -- in the shard of the workflow ---------------------------------------------------------------

  void on_change(const change_breakpoint& x) {
    auto& all = mem_.state.all;
    if (x.step_id.empty()) {
      if (all.empty())
        return;
      all.clear();
      return spread({}, {});
    }
    if (mem_.state.changes.size() >= changes_max)
      return refuse(x.client, {ec::overloaded, "workflow [" + mem_.id.workflow_id
                                                 + "] has too many changes of breakpoints under "
                                                   "way; please try again"});
    auto known = std::find_if(all.begin(), all.end(),
                              [&](auto& y) { return y.step_id == x.step_id; });
    if (x.remove && known == all.end())
      return refuse(x.client,
                    {ec::not_found, "No breakpoint is deleted because breakpoint with identifier "
                                      + identifier(mem_.id.workflow_id, 0, 0, 0, x.step_id, 0)
                                      + " is not been created yet or has already been deleted"});
    breakpoint_change change;
    change.client = x.client;
    change.what = {x.step_id, around_.now, x.author};
    change.removed = x.remove;
    if (known != all.end())
      all.erase(known);
    if (!x.remove)
      all.push_back(change.what);
    spread(std::move(change), x.remove && x.resume ? x.step_id : std::string{});
  }

  void on_copied(const breakpoints_copied& x) {
    auto& changes = mem_.state.changes;
    auto change = std::find_if(changes.begin(), changes.end(),
                               [&](auto& y) { return y.number == x.change; });
    if (change == changes.end())
      return;
    changed_ = true;
    change->resumed += x.resumed;
    if (--change->open_shards > 0)
      return;
    answer(*change);
    changes.erase(change);
  }

  // -- in every shard -----------------------------------------------------------------------------

  status on_copy(const copy_breakpoints& x) {
    if (!is_home()) {
      mem_.state.all = x.all;
      changed_ = true;
    }
    return resume({x.change, x.resumed_step, 0});
  }

  /// Lets the attempts that are held at a step go on, some at a time.
  status resume(resume_held order) {
    std::int64_t n = 0;
    if (!order.step_id.empty()) {
      auto [from, to]
        = rows::range_of_prefix(rows::held_prefix(mem_.id.workflow_id, order.step_id));
      std::optional<error> broken;
      auto ok = around_.rows->scan(from, to, [&](std::string_view key, std::string_view value) {
        auto held = model::decode<model::paused_step_attempt>(value);
        if (!held) {
          broken = held.error();
          return false;
        }
        out_.rows.push_back({std::string{key}, std::nullopt});
        tell(step_entity(held->workflow_id, held->workflow_instance_id, held->workflow_run_id,
                         held->step_id),
             held->step_attempt_id, false);
        return ++n < resumed_max;
      });
      if (!ok)
        return ok;
      if (broken)
        return *broken;
    }
    order.resumed += n;
    if (n == resumed_max)
      out_.sends.push_back({mem_.id, make_message(std::move(order))});
    else
      out_.sends.push_back({home(), make_message(breakpoints_copied{order.change, order.resumed})});
    return unit{};
  }

  void on_attempt(const attempt_at_breakpoint& x) {
    auto key = rows::held(mem_.id.workflow_id, x.step, x.attempt);
    if (x.left) {
      out_.rows.push_back({std::move(key), std::nullopt});
      return;
    }
    auto held = find_breakpoint(mem_.state, x.step.step_id) != nullptr;
    if (held) {
      model::paused_step_attempt row{x.step.workflow_id, x.version_id,   x.step.instance_id,
                                     x.step.run_id,      x.step.step_id, x.attempt,
                                     around_.now};
      out_.rows.push_back({std::move(key), model::encode(row)});
    }
    tell(x.step, x.attempt, held);
  }

private:
  shard_no home_shard() const {
    return shard_of(workflow_entity(mem_.id.workflow_id), around_.options->shards);
  }

  entity_id home() const { return breakpoints_entity(mem_.id.workflow_id, home_shard()); }

  bool is_home() const { return mem_.id.instance_id == home_shard(); }

  void refuse(std::uint64_t client, error why) {
    out_.client = client;
    out_.refusal = std::move(why);
  }

  void tell(const entity_id& step, std::int64_t attempt, bool held) {
    out_.sends.push_back({step, make_message(hold_attempt{attempt, held, {}})});
  }

  /// Tells all shards, this one too. The answer waits for them.
  void spread(breakpoint_change change, std::string resumed_step) {
    auto& state = mem_.state;
    auto shards = around_.options->shards;
    change.number = ++state.last_change;
    change.open_shards = shards;
    auto order = make_message(copy_breakpoints{change.number, state.all, std::move(resumed_step)});
    for (shard_no shard = 0; shard < shards; ++shard)
      out_.sends.push_back({breakpoints_entity(mem_.id.workflow_id, shard), order});
    state.changes.push_back(std::move(change));
    changed_ = true;
  }

  void answer(const breakpoint_change& x) {
    if (x.client == 0)
      return;
    if (!x.removed) {
      breakpoint_added done;
      done.what.workflow_id = mem_.id.workflow_id;
      done.what.step_id = x.what.step_id;
      done.what.create_time = x.what.create_time;
      done.what.created_by = x.what.created_by;
      out_.late_answers.emplace_back(x.client, std::move(done));
      return;
    }
    breakpoint_removed done;
    done.what.workflow_id = mem_.id.workflow_id;
    done.what.step_id = x.what.step_id;
    done.what.timeline_event = model::log_event(
      around_.now, model::log_level::info,
      "StepBreakpoint has been removed by the user [" + x.what.created_by.name + "]. Total of ["
        + std::to_string(x.resumed) + "] steps have been resumed");
    out_.late_answers.emplace_back(x.client, std::move(done));
  }

  void write() {
    auto& state = mem_.state;
    auto gone = state.all.empty() && state.changes.empty();
    out_.rows.push_back({rows::breakpoints(mem_.id.workflow_id),
                         gone ? std::nullopt : std::optional{model::encode(state)}});
  }

  breakpoints_memory& mem_;
  const surroundings& around_;
  outcome out_;
  bool changed_ = false;
};

} // namespace

const breakpoint* find_breakpoint(const breakpoints_state& from, std::string_view step_id) {
  auto found = std::find_if(from.all.begin(), from.all.end(),
                            [&](auto& x) { return x.step_id == step_id; });
  return found == from.all.end() ? nullptr : &*found;
}

error not_held(const entity_id& step, std::int64_t version_id, std::int64_t attempt) {
  return {ec::not_found, "No paused attempt is resumed because step attempt with identifier "
                           + identifier(step.workflow_id, version_id, step.instance_id, step.run_id,
                                        step.step_id, attempt)
                           + " is not been created yet or already resumed"};
}

result<outcome> decide(breakpoints_memory& memory, const message& what,
                       const surroundings& around) {
  breakpoint_judge j{memory, around};
  status ok = unit{};
  if (auto* change = std::get_if<change_breakpoint>(&what))
    j.on_change(*change);
  else if (auto* copy = std::get_if<copy_breakpoints>(&what))
    ok = j.on_copy(*copy);
  else if (auto* copied = std::get_if<breakpoints_copied>(&what))
    j.on_copied(*copied);
  else if (auto* more = std::get_if<resume_held>(&what))
    ok = j.resume(*more);
  else if (auto* attempt = std::get_if<attempt_at_breakpoint>(&what))
    j.on_attempt(*attempt);
  if (!ok)
    return ok.error();
  return j.take();
}

result<breakpoints_memory> load_breakpoints(const entity_id& id, const row_reader& reader) {
  breakpoints_memory mem;
  mem.id = id;
  auto row = reader.get(rows::breakpoints(id.workflow_id));
  if (!row)
    return row.error();
  if (!*row)
    return mem;
  auto state = model::decode<breakpoints_state>(**row);
  if (!state)
    return error{ec::corrupt, "row of breakpoints of workflow [" + id.workflow_id
                                + "]: " + state.error().message};
  mem.state = std::move(*state);
  return mem;
}

} // namespace tutti::engine
