#include "runtime/plans/bulk/planner.hpp"

#include "runtime/engine/entities/bulk/reasons.hpp"
#include "runtime/engine/entities/workflow/version_names.hpp"
#include "runtime/plans/bulk/assess.hpp"
#include "runtime/plans/bulk/backfill_selector.hpp"
#include "runtime/plans/bulk/item_planner.hpp"
#include "runtime/plans/bulk/rerun_planner.hpp"
#include "runtime/plans/bulk/stale_selector.hpp"
#include "runtime/plans/bulk/step_backfill.hpp"
#include "runtime/plans/bulk/targets.hpp"
#include "runtime/plans/expectations.hpp"
#include "runtime/views/rows.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

// Plans a bulk action on a list of targets or a filter. A selection can be of any size, so only its
// first page becomes items now. The rest is counted, up to a limit, and stored as a selector from
// which the driver adds pages later. Reruns and restarts of stale runs have their own planners.
//
// The plan's ID is a digest of the request and of what it would apply. A client that confirms a dry
// run sends the ID back, and the action is rejected if planning again gives another one. A user
// therefore does not act on runs that they have not seen.
//
// A *target* is a run or a workflow to act on. A *selector* holds the criteria and the cursor of
// the targets that have no item yet, the *unplanned* ones.
namespace tutti::engine {

namespace {

/// A request counts the targets of at most this many pages. The action has no such limit.
constexpr int counted_pages_max = 200;
/// A selection that exceeds one page gets only this many items at first, because planning a restart
/// for display is slow.
constexpr std::int64_t shown_targets_max = 100;

/// Computes the ID of a plan. It starts from the first targets and not from the request, so a
/// filter that selects one page has the same ID as the list of its targets.
std::string bulk_plan_id(const bulk_plan& plan, std::vector<bulk_target> targets,
                         std::uint64_t unplanned_digest) {
  bulk_request listed{.spec = plan.spec, .targets = std::move(targets)};
  normalize(listed);
  auto digest = listed.spec.request_digest;
  if (plan.selector)
    digest = stable_hash(fmt::format("{} {}", plan.spec.request_digest,
                                     plan.is_incomplete ? 0 : unplanned_digest),
                         digest);
  // A run that finishes before its stop only leaves less to do. Skipped stops therefore stay in the
  // digest, and the ID remains valid.
  const auto is_stop = plan.spec.kind == bulk_kind::stop || plan.spec.kind == bulk_kind::kill;
  std::set<std::string> applied;
  for (const auto& planned : plan.items)
    if (const auto& item = planned.item;
        is_stop ? item.status.state != bulk_item_state::failed : !is_finished(item.status.state))
      applied.insert(fmt::format("{}/{}/{} {},", item.workflow_id, item.instance_id, item.run_id,
                                 planned.restart_plan_id));
  for (const auto& item : applied)
    digest = stable_hash(item, digest);
  return fmt::format("{:016x}", digest);
}

/// Selects up to `count` targets from the start, and leaves `plan.selector` at the rest.
result<std::vector<bulk_target>> first_targets(const shard_reader& rows,
                                               const bulk_request& request, std::int64_t count,
                                               bulk_plan& plan) {
  plan.selector = request.filter ? bulk_selector{*request.filter}
                                 : bulk_selector{list_selector{request.targets}};
  std::vector<bulk_target> targets;
  for (auto page = 0; plan.selector && std::ssize(targets) < count && page < counted_pages_max;
       ++page) {
    const auto more
      = TUTTI_TRY(next_targets(rows, plan.spec, plan.selector, count - std::ssize(targets)));
    targets.insert(targets.end(), more.begin(), more.end());
  }
  return targets;
}

/// The version that a name such as `active` stands for now, or 0.
result<std::int64_t> named_bulk_version(const shard_reader& rows, const std::string& workflow_id,
                                        const std::string& name) {
  if (name.empty())
    return std::int64_t{0};
  const auto workflow = TUTTI_TRY(views::read_workflow(rows, workflow_id));
  const auto number = resolve_version(workflow.value_or(workflow_state{}), name);
  return number ? *number : std::int64_t{0};
}

struct selection_survey {
  std::set<std::string> workflows{}; ///< of all targets
  std::uint64_t digest = 0;          ///< of the targets after the first page, and of their versions
};

/// Walks through the targets after the first page without planning them. Sets their count in the
/// plan, and drops the selector if there are none.
result<selection_survey> survey_selection(const shard_reader& rows,
                                          const bulk_permissions& permissions, bulk_plan& plan) {
  selection_survey survey;
  auto& workflows = survey.workflows;
  for (const auto& planned : plan.items)
    workflows.insert(planned.item.workflow_id);
  std::map<std::string, std::int64_t> versions;
  auto rest = plan.selector;
  for (auto page = 0; rest && page < counted_pages_max
                      && (!permissions.on_more_time || permissions.on_more_time());
       ++page) {
    const auto targets = TUTTI_TRY(next_targets(rows, plan.spec, rest, bulk_items_max));
    plan.unplanned_count += std::ssize(targets);
    for (const auto& target : targets) {
      const auto& id = target.workflow_id;
      workflows.insert(id);
      const auto [version, is_new] = versions.try_emplace(id);
      if (is_new)
        version->second = TUTTI_TRY(named_bulk_version(rows, id, plan.spec.version));
      survey.digest = stable_hash(fmt::format("{}/{}/{} {},", id, target.instance_id, target.run_id,
                                              version->second),
                                  survey.digest);
    }
  }
  plan.is_incomplete = rest.has_value();
  if (!rest && plan.unplanned_count == 0)
    plan.selector.reset();
  else if (!rest && std::ssize(workflows) <= bulk_items_max)
    plan.workflows.assign(workflows.begin(), workflows.end());
  return survey;
}

/// Whether the request ends every unfinished run of its workflows.
bool stops_all_runs(const bulk_request& request) {
  const auto& filter = request.filter;
  return (request.spec.kind == bulk_kind::stop || request.spec.kind == bulk_kind::kill) && filter
         && filter->terms.empty() && filter->triggers.empty() && filter->day == 0
         && std::ranges::count(filter->statuses, model::run_status::created) > 0
         && std::ranges::count(filter->statuses, model::run_status::in_progress) > 0;
}

/// Puts the stop of each open large backfill before the other items of its workflow. Otherwise the
/// backfill would replace its stopped runs with those of later times.
status add_backfill_stops(const shard_reader& rows, const bulk_permissions& permissions,
                          const std::set<std::string>& workflows, bulk_plan& plan) {
  const auto workflow_of = [](const planned_bulk_item& planned) {
    return planned.item.workflow_id;
  };
  for (const auto& id : workflows) {
    auto stops = TUTTI_TRY(plan_backfill_stops(rows, id, plan.spec.author));
    for (auto& stop : stops)
      if (!permissions.on_workflow || permissions.on_workflow(id))
        plan.items.insert(std::ranges::lower_bound(plan.items, id, {}, workflow_of),
                          planned_bulk_item{.item = std::move(stop)});
  }
  return unit{};
}

result<bulk_plan> plan_selection(const planning_context& context, const bulk_request& request,
                                 const bulk_permissions& permissions) {
  bulk_plan plan{.spec = request.spec};
  plan.spec.plan_time = context.around.now;
  plan.spec.page_size = request.page_size;
  if (plan.spec.restarts_stale_runs())
    return plan_stale_restarts(context, std::move(plan), request.scope);
  // One target more than a page shows whether the selection is longer.
  auto targets = TUTTI_TRY(first_targets(*context.rows, request, request.page_size + 1, plan));
  if (std::ssize(targets) > request.page_size)
    targets = TUTTI_TRY(
      first_targets(*context.rows, request, std::min(request.page_size, shown_targets_max), plan));
  // `true` adds the steps and warnings of each restart, for display.
  auto first = TUTTI_TRY(plan_targets(context, plan.spec, targets, permissions, true));
  plan.items = std::move(first.items);
  const auto survey = TUTTI_TRY(survey_selection(*context.rows, permissions, plan));
  if (stops_all_runs(request))
    TUTTI_TRY(add_backfill_stops(*context.rows, permissions, survey.workflows, plan));
  // The first page has no permitted workflow. That fails the request only if it is certain that the
  // later pages have none either.
  if (first.denial
      && (!plan.selector
          || (!plan.workflows.empty() && std::ranges::none_of(plan.workflows, [&](const auto& id) {
               return permissions.on_workflow(id).has_value();
             }))))
    return *first.denial;
  plan.id = bulk_plan_id(plan, std::move(targets), survey.digest);
  return plan;
}

} // namespace

void normalize(bulk_request& request) {
  auto& targets = request.targets;
  std::ranges::sort(targets);
  targets.erase(std::ranges::unique(targets).begin(), targets.end());
  auto& spec = request.spec;
  spec.request_digest = stable_hash(fmt::format("{} {}", to_string(spec.kind), spec.version));
  if (const auto& scope = request.scope; !spec.focus.empty())
    spec.request_digest = stable_hash(
      fmt::format("{}\n{}\n{}\n{} {} {} {} {}", spec.focus, scope.from, scope.to, scope.missing,
                  scope.failed, scope.stale, scope.has_history, request.is_downstream),
      spec.request_digest);
  if (const auto& scope = request.scope; !spec.steps.empty())
    spec.request_digest
      = stable_hash(fmt::format("{}\n{}\n{}\n{} {} {} {} {}", request.backfilled_workflow,
                                scope.from, scope.to, request.has_successful_dates, scope.failed,
                                scope.stale, fmt::join(spec.steps, ","), spec.name),
                    spec.request_digest);
  for (const auto& step : spec.kept_steps)
    spec.request_digest = stable_hash("\nkeep " + step, spec.request_digest);
  for (const auto& selection : request.partitions) {
    spec.request_digest = stable_hash(fmt::format("\n{}\n{}", selection.from, selection.to),
                                      spec.request_digest);
    for (const auto& [name, values] : selection.params)
      for (const auto& value : values)
        spec.request_digest = stable_hash(fmt::format(" {}={}", name, value), spec.request_digest);
  }
  for (const auto& [name, value] : request.filter_fields)
    spec.request_digest = stable_hash(fmt::format("\n{} {}={}", spec.environment, name, value),
                                      spec.request_digest);
  for (const auto& run : targets)
    spec.request_digest = stable_hash(
      fmt::format(" {}/{}/{}", run.workflow_id, run.instance_id, run.run_id), spec.request_digest);
}

result<bulk_plan> plan_bulk_action(const planning_context& context, const bulk_request& request,
                                   const bulk_permissions& permissions) {
  if (request.spec.kind == bulk_kind::rerun)
    return plan_rerun(context, request, permissions);
  if (request.spec.steps.empty())
    return plan_selection(context, request, permissions);
  auto selection = TUTTI_TRY(select_step_backfill(context, request, permissions));
  auto plan = TUTTI_TRY(plan_selection(context, selection.request, permissions));
  plan.warnings = std::move(selection.warnings);
  plan.omitted_date_count = selection.omitted_date_count;
  return plan;
}

error outdated_bulk_plan(const shard_reader& from, const bulk_plan& now) {
  const std::string change = "The action would no longer do what its plan showed, or the request "
                             "differs";
  for (const auto& planned : now.items) {
    const auto& item = planned.item;
    if (item.status.reason != bulk_reason::already_restarted)
      continue;
    const auto user = starter_of(from, {item.workflow_id, item.instance_id, 0});
    if (!user.empty())
      return state_changed(fmt::format("{}. Among its runs, user [{}] has restarted {}/{}", change,
                                       user, item.workflow_id, item.instance_id),
                           user);
  }
  return state_changed(change);
}

create_bulk_action creation_of(bulk_plan plan) {
  create_bulk_action creation{.spec = std::move(plan.spec),
                              .selector = std::move(plan.selector),
                              .workflows = std::move(plan.workflows)};
  // These fields are stored only with a selector, which needs them to plan the later pages.
  if (auto& spec = creation.spec; !creation.selector) {
    spec.environment.clear();
    spec.plan_time = spec.page_size = 0;
  }
  creation.items.reserve(plan.items.size());
  for (auto& planned : plan.items)
    creation.items.push_back(std::move(planned.item));
  return creation;
}

} // namespace tutti::engine
