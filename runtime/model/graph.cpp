#include "runtime/model/rules/settings.hpp"
#include "runtime/model/step_types/approval/approval.hpp"
#include "runtime/model/validate.hpp"

#include <algorithm>
#include <functional>
#include <unordered_map>
#include <unordered_set>

namespace tutti::model {

namespace {

using flaw = std::optional<std::string>;
using id_set = std::unordered_set<std::string_view>;

const std::vector<step>& body_of(const step& x) {
  static const std::vector<step> none;
  return x.steps ? *x.steps : none;
}

bool is_loop(const step& x) {
  return x.kind == step_kind::foreach || x.kind == step_kind::while_;
}

struct step_tally {
  std::size_t all = 0;
  std::size_t exempt = 0; ///< from `steps_max`
};

/// Hooks are exempt. So are the two steps that a generated workflow adds to map a task: a foreach,
/// and the step that computes its items.
void tally_steps(const std::vector<step>& steps, bool is_generated, step_tally& out) {
  out.all += steps.size();
  for (const auto& x : steps) {
    const auto maps_task = x.kind == step_kind::foreach || x.id.ends_with(".expand");
    out.exempt += x.runs_on || (is_generated && maps_task) ? 1U : 0U;
    tally_steps(body_of(x), is_generated, out);
  }
}

/// Exempt steps count too, once they are several times the limit.
std::size_t counted_steps(const workflow& x, std::size_t limit) {
  constexpr std::size_t exempt_per_step = 4;
  step_tally tally;
  tally_steps(x.steps, x.relaxed_step_ids.value_or(false), tally);
  return tally.all - std::min(tally.exempt, limit * exempt_per_step);
}

/// The first id that is there twice, or an empty text.
std::string_view duplicate_id(const std::vector<step>& steps, id_set& seen) {
  for (const auto& x : steps) {
    if (!seen.insert(x.id).second)
      return x.id;
    // The jobs of a template have their own IDs, which its push has checked.
    if (x.job_template)
      continue;
    if (auto inner = duplicate_id(body_of(x), seen); !inner.empty())
      return inner;
  }
  return {};
}

flaw unknown_successor(const std::vector<step>& steps) {
  id_set known;
  for (const auto& x : steps)
    known.insert(x.id);
  for (const auto& x : steps)
    for (const auto& [id, condition] : x.transition.successors)
      if (!known.contains(id))
        return "[workflow step transition] is invalid for step [" + x.id + "]'s successor step id ["
               + id + "], which does not exist in steps";
  return std::nullopt;
}

std::string joined(std::vector<std::string> ids) {
  std::sort(ids.begin(), ids.end());
  std::string out;
  for (const auto& id : ids)
    out += (out.empty() ? "" : ", ") + id;
  return out;
}

flaw wrong_predecessors(const std::vector<step>& steps) {
  std::unordered_map<std::string_view, std::vector<std::string>> expected;
  for (const auto& x : steps)
    for (const auto& [id, condition] : x.transition.successors)
      expected[id].push_back(x.id);
  for (const auto& x : steps) {
    const auto& given = x.transition.predecessors;
    if (!given.empty() && joined(given) != joined(expected[x.id]))
      return "[workflow step transition] is invalid for step [" + x.id + "]'s predecessors list ["
             + joined(given) + "], which is not [" + joined(expected[x.id])
             + "] as the successors of the steps say";
  }
  return std::nullopt;
}

const param_map* loop_params_of(const step& x) {
  const auto* params = x.params ? x.params->find("loop_params") : nullptr;
  if (!params || params->type != param_type::map || !params->literal)
    return nullptr;
  return params->literal->as<param_map>();
}

flaw loop_flaw(const std::vector<step>& steps, id_set& outer) {
  for (const auto& x : steps) {
    if (!is_loop(x) || x.job_template)
      continue;
    const auto* params = loop_params_of(x);
    if (!params)
      return "[workflow step definitions] loop step [" + x.id
             + "] has no param loop_params of type MAP with a value";
    if (!x.steps)
      return "[workflow step definitions] loop step [" + x.id + "] has no steps";
    for (const auto& [name, definition] : *params)
      if (!outer.insert(name).second)
        return "[workflow step definitions] contain duplicate loop param name [" + name + "]";
    if (auto inner = loop_flaw(*x.steps, outer))
      return inner;
    for (const auto& [name, definition] : *params)
      outer.erase(name);
  }
  return std::nullopt;
}

/// Finds a cycle among the steps of one level by depth-first search.
class cycle_search {
public:
  explicit cycle_search(const std::vector<step>& steps) : steps_(steps), marks_(steps.size()) {
    for (std::size_t i = 0; i < steps.size(); ++i)
      index_.emplace(steps[i].id, i);
  }

  /// `a -> b -> a`, or an empty text.
  std::string find() {
    for (std::size_t i = 0; i < steps_.size(); ++i)
      if (marks_[i] == mark::fresh && visit(i))
        return text();
    return {};
  }

private:
  enum class mark : std::uint8_t {
    fresh,
    open,
    done
  };

  /// Whether a cycle was found; `path_` ends with it then.
  bool visit(std::size_t i) {
    marks_[i] = mark::open;
    path_.push_back(i);
    for (const auto& [id, condition] : steps_[i].transition.successors) {
      auto next = index_.find(id);
      if (next == index_.end() || marks_[next->second] == mark::done)
        continue;
      auto closes = marks_[next->second] == mark::open;
      if (closes)
        path_.push_back(next->second);
      if (closes || visit(next->second))
        return true;
    }
    path_.pop_back();
    marks_[i] = mark::done;
    return false;
  }

  std::string text() const {
    std::string out;
    auto first = std::find(path_.begin(), path_.end(), path_.back());
    for (auto i = first; i != path_.end(); ++i)
      out += (out.empty() ? "" : " -> ") + steps_[*i].id;
    return out;
  }

  const std::vector<step>& steps_;
  std::vector<mark> marks_;
  std::unordered_map<std::string_view, std::size_t> index_;
  std::vector<std::size_t> path_;
};

std::string find_cycle(const std::vector<step>& steps, bool nested) {
  auto found = cycle_search{steps}.find();
  for (std::size_t i = 0; found.empty() && nested && i < steps.size(); ++i)
    found = find_cycle(body_of(steps[i]), nested);
  return found;
}

bool has_approval_step(const step& x) {
  return x.type == step_types::approval::type_id
         || std::ranges::any_of(body_of(x), has_approval_step);
}

/// @pre `hook` has `runs_on`, and is one of `steps`
flaw event_hook_flaw(const step& hook, const std::vector<step>& steps) {
  const auto start = "[workflow step definitions] step [" + hook.id + "] ";
  const auto is_its_approval = [&](const step& other) {
    return other.type == step_types::approval::type_id && other.id == hook.hook_for.value_or("");
  };
  if (has_approval_step(hook))
    return start + "is a hook, which cannot be an approval";
  if (hook.runs_on == run_result::approval
      && std::none_of(steps.begin(), steps.end(), is_its_approval))
    return start + "runs on APPROVAL, so hook_for must name an approval step";
  if (hook.runs_on == run_result::late && hook.hook_for)
    return start + "runs on LATE, which applies to the whole run; remove hook_for";
  return std::nullopt;
}

flaw past_flaw(const step& x, const std::vector<step>& steps, bool in_loop) {
  const auto failure = [&](const std::string& text) {
    return flaw{"[workflow step definitions] step [" + x.id + "] " + text};
  };
  if (x.depends_on_past != true)
    return x.past_steps
             ? failure("has past_steps, so it needs depends_on_past")
             : std::nullopt;
  if (in_loop || x.runs_on)
    return failure("cannot have depends_on_past, because it is a hook or inside a loop; for a "
                   "loop, set it on the loop step");
  for (const auto& id : x.past_steps.value_or(std::vector<std::string>{}))
    if (std::ranges::none_of(steps, [&](const step& y) { return y.id == id && !y.runs_on; }))
      return failure("has [" + id
                     + "] in past_steps, which must be a top-level step that is not a hook");
  return std::nullopt;
}

/// Steps with `runs_on` stand beside the graph of the top level.
flaw hook_flaw(const std::vector<step>& steps, bool in_loop) {
  for (const auto& x : steps) {
    if (auto inner = hook_flaw(body_of(x), true))
      return inner;
    const auto is_watched = [&](const step& y) { return y.id == x.hook_for.value_or("") && !y.runs_on; };
    if (x.hook_for && (!x.runs_on || std::none_of(steps.begin(), steps.end(), is_watched)))
      return "[workflow step definitions] step [" + x.id
             + "] has hook_for, so it needs runs_on, and [" + *x.hook_for
             + "] must be a top-level step that is not a hook";
    if (auto wrong = past_flaw(x, steps, in_loop))
      return wrong;
    if (!x.runs_on)
      continue;
    const auto start = "[workflow step definitions] step [" + x.id
                       + "] runs after all others (runs_on, on_failure, on_success), so ";
    if (auto wrong = event_hook_flaw(x, steps))
      return wrong;
    if ((in_loop && x.runs_on != run_result::approval)
        || (x.kind != step_kind::step && !x.job_template))
      return start + "it must be a plain job outside of loops";
    const auto leads_here = [&](const step& y) { return y.transition.successors.contains(x.id); };
    if (!x.transition.successors.empty() || std::any_of(steps.begin(), steps.end(), leads_here))
      return start + "no transition may lead to it or from it";
    if (std::all_of(steps.begin(), steps.end(), [](const step& y) { return y.runs_on; }))
      return start + "the workflow needs an ordinary step, too";
  }
  return std::nullopt;
}

constexpr std::string_view duplicate_ids = "[workflow step definitions] contain duplicate step ids";

flaw steps_flaw(const workflow& x, const limits& bounds) {
  if (x.steps.empty())
    return "[workflow step definitions] cannot be null or empty";
  const auto limit = static_cast<std::size_t>(bounds.steps_max);
  if (auto n = counted_steps(x, limit); n > limit)
    return "[workflow step list] is too large [" + std::to_string(n) + "] and over the size limit ["
           + std::to_string(bounds.steps_max) + "]";
  id_set seen;
  if (!duplicate_id(x.steps, seen).empty())
    return std::string{duplicate_ids};
  if (auto found = unknown_successor(x.steps))
    return found;
  if (auto found = hook_flaw(x.steps, false))
    return found;
  if (auto found = rule_violation(x.steps))
    return found;
  if (auto found = secrets_flaw(x.steps); !found.empty())
    return found;
  return wrong_predecessors(x.steps);
}

flaw tree_limit_flaw(const workflow& x, const limits& bounds) {
  auto n = x.instance_step_concurrency;
  if (!n || (*n >= 1 && *n <= bounds.instance_step_concurrency_max))
    return std::nullopt;
  return "[workflow instance_step_concurrency] should be positive and less than "
         + std::to_string(bounds.instance_step_concurrency_max + 1) + " - rejected value is ["
         + std::to_string(*n) + "]";
}

} // namespace

std::size_t steps_toward_limit(const workflow& definition, std::int64_t steps_max) {
  return counted_steps(definition, static_cast<std::size_t>(steps_max));
}

std::optional<workflow_flaw> flaw_of(const workflow& x, const limits& bounds) {
  if (auto found = steps_flaw(x, bounds))
    return workflow_flaw{"steps", std::move(*found)};
  if (auto found = tree_limit_flaw(x, bounds))
    return workflow_flaw{"instanceStepConcurrency", std::move(*found)};
  id_set loop_names;
  if (auto found = loop_flaw(x.steps, loop_names))
    return workflow_flaw{"steps", std::move(*found)};
  return std::nullopt;
}

status check_graph(const workflow& x, bool nested) {
  id_set seen;
  if (auto id = duplicate_id(x.steps, seen); !id.empty())
    return error{ec::bad_request, std::string{duplicate_ids} + ": [" + std::string{id} + "]"};
  if (auto found = unknown_successor(x.steps))
    return error{ec::bad_request, *found};
  auto cycle = find_cycle(x.steps, nested);
  if (cycle.empty())
    return unit{};
  auto cause = "Invalid workflow definition [" + x.id + "], where DAG contains cycle";
  return error{ec::bad_request, cause, {cause + ": " + cycle}};
}

} // namespace tutti::model
