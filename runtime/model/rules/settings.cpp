#include "runtime/model/rules/settings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

// The push checks of `trigger_rule`, `lifecycle` and `requires_success`, and what a rule implies. A
// trigger rule replaces the conditions of the incoming transitions, so a step cannot have both. A
// setting that could have no effect is rejected too.
namespace tutti::model {

namespace {

using parents_by_id = std::map<std::string_view, std::vector<const step*>>;

std::set<std::string_view> ancestor_ids(parents_by_id& parents, std::string_view id) {
  std::set<std::string_view> found;
  for (std::vector open{id}; !open.empty();) {
    const auto& direct = parents[open.back()];
    open.pop_back();
    for (const auto* parent : direct)
      if (found.insert(parent->id).second)
        open.emplace_back(parent->id);
  }
  return found;
}

/// The rest of a sentence about the step; empty if its settings are valid.
std::string own_rule_violation(const step& own, parents_by_id& parents) {
  if (own.runs_on)
    return "is a hook, which cannot have trigger_rule, lifecycle or requires_success";
  if (!rule_of(own))
    return own.requires_success ? "has requires_success, which needs a trigger_rule" : "";
  if (own.trigger_rule && own.trigger_rule != trigger_rule::all_success && parents[own.id].empty())
    return "has a trigger_rule but no upstream step; add one, or remove the rule";
  for (const auto* parent : parents[own.id])
    if (*parent->transition.successors.find(own.id) != "true")
      return fmt::format("has a trigger rule, so the transition from [{}] cannot have a condition; "
                         "use `if` on the step",
                         std::string_view{parent->id});
  if (!own.requires_success)
    return {};
  const auto upstream = ancestor_ids(parents, own.id);
  for (const auto& id : *own.requires_success)
    if (!upstream.contains(id))
      return fmt::format("has [{:.200}] in requires_success, which is not upstream of it", id);
  return {};
}

} // namespace

bool is_teardown(const step& definition) {
  return definition.lifecycle && definition.lifecycle != step_lifecycle::setup;
}

bool outlasts_stop(const step& definition) {
  return is_teardown(definition) && definition.type != step_type::noop;
}

std::optional<trigger_rule> rule_of(const step& definition) {
  if (!definition.trigger_rule && is_teardown(definition))
    return trigger_rule::all_done_setup_success;
  return definition.trigger_rule;
}

bool starts_early(std::optional<trigger_rule> rule) {
  using enum trigger_rule;
  return rule == one_success || rule == one_failed || rule == one_done || rule == always;
}

// NOLINTNEXTLINE(misc-no-recursion): the nesting of loops is limited
bool has_rule_settings(const step& definition) {
  return definition.trigger_rule || definition.lifecycle || definition.requires_success
         || (definition.steps && std::ranges::any_of(*definition.steps, has_rule_settings));
}

// NOLINTNEXTLINE(misc-no-recursion): the nesting of loops is limited
std::optional<std::string> rule_violation(const std::vector<step>& steps) {
  if (std::ranges::none_of(steps, has_rule_settings))
    return std::nullopt;
  parents_by_id parents;
  for (const auto& parent : steps)
    for (const auto& successor : parent.transition.successors)
      parents[successor.first].push_back(&parent);
  for (const auto& own : steps) {
    if (!has_rule_settings(own))
      continue;
    if (const auto found = own_rule_violation(own, parents); !found.empty())
      return fmt::format("[workflow step definitions] step [{}] {}", std::string_view{own.id},
                         found);
    if (auto found = own.steps ? rule_violation(*own.steps) : std::nullopt)
      return found;
  }
  return std::nullopt;
}

} // namespace tutti::model
