#include "runtime/plans/bulk/item_planner.hpp"

#include "runtime/base/invariant.hpp"
#include "runtime/engine/entities/bulk/reasons.hpp"
#include "runtime/engine/entities/workflow/version_names.hpp"
#include "runtime/engine/state/run_date.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/plans/bulk/assess.hpp"
#include "runtime/plans/bulk/step_backfill.hpp"
#include "runtime/plans/restart_review.hpp"
#include "runtime/views/approvals/subworkflow_checks.hpp"
#include "runtime/views/backfills/backfill_children.hpp"
#include "runtime/views/rows.hpp"
#include "runtime/views/summary/logical_time.hpp"
#include "runtime/views/survey/same_work.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <span>

// Turns one page of targets into the items of a bulk action. For each workflow it checks the
// caller's permission, assesses each target, and encodes the command that a single action would
// send. A target that cannot be acted on becomes a failed or skipped item, and does not reject the
// others.
//
// Restarts need more care. Of several runs with the same work, only the newest is restarted. The
// version is fixed now, so a later push cannot change what was permitted. If a run strategy stops
// one run for another, in the workflow or in a subworkflow, the restarts take turns instead of
// stopping each other.
namespace tutti::engine {

namespace {

constexpr std::size_t bulk_listed_steps_max = 10;
constexpr std::size_t bulk_listed_warnings_max = 5;

/// Wraps a shard's rows so that one workflow appears to have the run strategy SEQUENTIAL. A restart
/// that waits for its turn meets no other run. Planned on the real rows, it would seem to stop the
/// current run, or to be rejected because of it.
class sequential_workflow_rows final : public row_reader {
public:
  sequential_workflow_rows(const row_reader& rows, workflow_state workflow)
    : rows_(rows),
      key_(rows::workflow(workflow.workflow_id)) {
    workflow.snapshot.properties.run_strategy.emplace().rule = model::run_rule::sequential;
    value_ = model::encode(workflow);
  }

  result<std::optional<std::string>> get(std::string_view key) const override {
    return key == key_ ? std::optional{value_} : rows_.get(key);
  }

  status scan(std::string_view from, std::string_view to,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    return rows_.scan(from, to, visit);
  }

  status
  scan_back(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    return rows_.scan_back(from, to, visit);
  }

private:
  const row_reader& rows_;
  std::string key_;
  std::string value_;
};

/// Plans the items of one workflow, which come sorted by instance.
class workflow_items_planner {
public:
  workflow_items_planner(const planning_context& context, const bulk_spec& spec,
                         const bulk_permissions& permissions, std::span<planned_bulk_item> items,
                         bool is_shown)
    : context_(context),
      rows_(*context.rows),
      spec_(spec),
      permissions_(permissions),
      items_(items),
      is_shown_(is_shown) {}

  status run() {
    auto workflow = TUTTI_TRY(views::read_workflow(rows_, items_.front().item.workflow_id));
    workflow_ = std::move(workflow).value_or(workflow_state{});
    // The newest first, so that an older run gives way to one with the same work.
    for (auto at = items_.rbegin(); at != items_.rend(); ++at) {
      const auto planned = plan_item(*at);
      if (!planned && is_failed_read(planned.error()))
        return planned;
      if (!planned)
        at->item.status = failed_bulk_status(planned.error());
    }
    if (spec_.kind == bulk_kind::restart && restarts_take_turns(workflow_))
      mark_turns();
    // Queued runs go first, so that none of them starts in the slot of a stopped one.
    std::ranges::stable_partition(items_, &planned_bulk_item::is_queued);
    return unit{};
  }

private:
  status plan_item(planned_bulk_item& planned) {
    auto& item = planned.item;
    if (!spec_.steps.empty())
      TUTTI_TRY(label_with_date(item));
    item.status = TUTTI_TRY(assess_bulk_item(rows_, spec_, item));
    if (is_finished(item.status.state))
      return unit{};
    if (acts_on_workflows(spec_.kind))
      return address(item, pause_workflow{.paused = spec_.kind == bulk_kind::pause,
                                          .caller = spec_.author,
                                          .expected_changes = workflow_.pause_changes});
    if (spec_.kind == bulk_kind::acknowledge)
      return address(item, annotate_run{.instance_id = item.instance_id,
                                        .run_id = item.run_id,
                                        .kind = annotation_kind::acknowledge,
                                        .caller = spec_.author});
    const views::run_name name{item.workflow_id, item.instance_id, item.run_id};
    auto summary = views::read_summary(rows_, name);
    if (!summary || !*summary)
      return summary ? views::unknown_run(name) : summary.error();
    if (spec_.kind == bulk_kind::restart)
      return plan_restart(planned, {.name = name, .summary = std::move(**summary)});
    planned.is_queued = (*summary)->queued;
    return address(item, stop_instance{.instance_id = item.instance_id,
                                       .run_id = item.run_id,
                                       .kind = spec_.kind == bulk_kind::kill ? stop_kind::kill
                                                                             : stop_kind::stop,
                                       .caller = spec_.author});
  }

  status label_with_date(bulk_item& item) {
    const views::run_name name{item.workflow_id, item.instance_id, item.run_id};
    const auto summary = TUTTI_TRY(views::read_summary(rows_, name));
    if (!summary)
      return unit{};
    const auto time = TUTTI_TRY(times_.read(name, *summary));
    if (time)
      item.label = time->text();
    return unit{};
  }

  /// Stores `command`, addressed to the item's workflow, in the item.
  template <class Command>
  static status address(bulk_item& item, Command command) {
    item.command = encode_envelope(
      {.to = workflow_entity(item.workflow_id), .what = make_message(std::move(command))});
    return unit{};
  }

  status plan_restart(planned_bulk_item& planned, views::survey::known_run run) {
    auto& item = planned.item;
    auto& of_key = restarted_[run.summary.key];
    for (const auto& newer : of_key) {
      const auto is_same = TUTTI_TRY(views::survey::is_same_work(rows_, run, newer));
      if (!is_same)
        continue;
      item.status
        = bulk_status(bulk_item_state::skipped, bulk_reason::duplicate_date,
                      fmt::format("This action restarts {} for {} with the same params",
                                  bulk_instance_label(newer.name), day_text(run.summary.day)));
      return unit{};
    }
    // Planning a restart is slow, so the caller gets a chance to extend or end the request.
    if (permissions_.on_more_time)
      TUTTI_TRY(permissions_.on_more_time());
    auto point = TUTTI_TRY(bulk_restart_point(context_, spec_, run.name, permissions_));
    const auto& chosen = point.order.version;
    const auto version = chosen ? std::stoll(chosen->name) : run.summary.version_id;
    TUTTI_TRY(find_children(version));
    // The full plan is needed only for display, or to learn which of those subworkflows run again.
    // It cannot be made for a run that a backfill of steps is waiting for.
    if (const auto& children = children_.at(version);
        (is_shown_ || !children.empty()) && is_terminal(run.summary.status)) {
      const auto plan = TUTTI_TRY(plan_in_turn(restart_command(run.name, {}, point)));
      invariant(plan.run.has_value(), "the plan of a restart has a run");
      for (const auto& step : plan.run->steps)
        if (const auto found = children.find(step.step_id);
            found != children.end() && step.effect != step_effect::keep)
          item.children.insert(item.children.end(), found->second.begin(), found->second.end());
      summarize(planned, plan, *plan.run);
    }
    item.version = version;
    planned.previous_version = run.summary.version_id;
    item.command = bulk_restart_command(std::move(point));
    if (!run.summary.key.empty())
      of_key.push_back(std::move(run));
    return unit{};
  }

  /// Caches, for each step of version `number`, the subworkflows whose run strategy would stop one
  /// run for another.
  status find_children(std::int64_t number) {
    const auto [by_step, is_new] = children_.try_emplace(number);
    if (!is_new)
      return unit{};
    auto version = TUTTI_TRY(views::read_version(rows_, workflow_.workflow_id, number));
    if (!version)
      return unit{};
    for (const auto& step : version->workflow.steps) {
      const std::vector steps{step};
      const auto found
        = TUTTI_TRY(views::find_displacing_children(rows_, workflow_.workflow_id, &steps));
      for (const auto& child : found)
        by_step->second[step.id].push_back(child.workflow_id);
    }
    return unit{};
  }

  /// Plans a restart as it will be when its turn has come.
  result<action_plan> plan_in_turn(const action_command& command) const {
    if (!restarts_take_turns(workflow_))
      return plan_command(context_, command);
    const auto home = shard_of(workflow_entity(workflow_.workflow_id), rows_.shards);
    const sequential_workflow_rows changed{rows_.rows(home), workflow_};
    auto rows = rows_;
    rows.rows = [&](shard_no shard) -> const row_reader& {
      return shard == home ? changed : rows_.rows(shard);
    };
    auto context = context_;
    context.rows = &rows;
    return plan_command(context, command);
  }

  static void count_step(planned_step_counts& counts, const planned_step& step) {
    counts.kept_count += step.effect == step_effect::keep ? 1 : 0;
    if (step.effect != step_effect::run)
      return;
    ++counts.run_count;
    if (counts.first_to_run.size() < bulk_listed_steps_max)
      counts.first_to_run.push_back(step.step_id);
  }

  static void summarize(planned_bulk_item& planned, const action_plan& plan, const run_plan& run) {
    planned.restart_plan_id = plan.id;
    planned.active_version = plan.active_version;
    for (const auto& step : run.steps) {
      count_step(planned.all_steps, step);
      if (!step.is_hidden)
        count_step(planned.shown_steps, step);
    }
    auto& warnings = planned.warnings = plan.warnings;
    const auto& children = planned.item.children;
    if (!children.empty())
      warnings.insert(
        warnings.begin(),
        "The restart waits for its turn in a subworkflow whose runs stop one another.");
    if (!plan.stopped_runs.empty()
        && std::ranges::count(children, plan.stopped_runs.front().workflow_id) == 0) {
      const auto& first = plan.stopped_runs.front();
      warnings.insert(warnings.begin(),
                      fmt::format("The run strategy of a subworkflow will stop {}/{}{}.",
                                  first.workflow_id, first.instance_id,
                                  plan.stopped_run_count > 1 ? " and other runs" : ""));
    }
    warnings.resize(std::min(warnings.size(), bulk_listed_warnings_max));
  }

  /// Shows all unfinished restarts but the first as waiting, since each waits for the one before.
  void mark_turns() {
    auto is_first = true;
    for (auto& planned : items_) {
      auto& current = planned.item.status;
      if (!is_finished(current.state) && !std::exchange(is_first, false)
          && current.state == bulk_item_state::pending)
        current = waiting_for_turn(workflow_);
    }
  }

  const planning_context& context_;
  const shard_reader& rows_;
  const bulk_spec& spec_;
  const bulk_permissions& permissions_;
  std::span<planned_bulk_item> items_;
  bool is_shown_;
  views::summaries::logical_time_reader times_{rows_};
  workflow_state workflow_;
  std::map<std::int64_t, std::map<std::string, std::vector<std::string>>>
    children_;                                                             ///< by version and step
  std::map<std::string, std::vector<views::survey::known_run>> restarted_; ///< by key
};

result<views::restart_point> whole_run_point(const shard_reader& rows, const bulk_spec& spec,
                                             const views::run_name& run) {
  model::restart_config config;
  config.restart_path.push_back({run.workflow_id, run.instance_id, std::nullopt});
  config.restart_policy = config.downstream_policy = spec.restarts_stale_runs()
                                                       ? model::run_policy::restart_from_beginning
                                                       : model::run_policy::restart_from_incomplete;
  auto point = TUTTI_TRY(views::find_restart_point(rows, std::move(config)));
  if (point.run.workflow_id != run.workflow_id
      || (run.run_id != 0 && point.run.run_id != run.run_id))
    return error{ec::conflict, "The run is no longer the one that a restart would continue"};
  if (!spec.version.empty())
    TUTTI_TRY(views::choose_version(point, spec.version));
  return point;
}

} // namespace

result<planned_page> plan_targets(const planning_context& context, const bulk_spec& spec,
                                  std::vector<bulk_target> targets,
                                  const bulk_permissions& permissions, bool is_shown) {
  std::ranges::sort(targets);
  targets.erase(std::ranges::unique(targets).begin(), targets.end());
  planned_page plan;
  for (const auto& run : targets)
    plan.items.push_back(
      {.item
       = {.workflow_id = run.workflow_id, .instance_id = run.instance_id, .run_id = run.run_id}});
  std::optional<error> denial;
  auto is_any_allowed = false;
  for (auto first = plan.items.begin(); first != plan.items.end();) {
    const auto id = first->item.workflow_id;
    const auto end = std::find_if(first, plan.items.end(), [&](const planned_bulk_item& planned) {
      return planned.item.workflow_id != id;
    });
    const std::span<planned_bulk_item> items{std::exchange(first, end), end};
    const auto allowed = permissions.on_workflow ? permissions.on_workflow(id) : status{unit{}};
    if (allowed) {
      is_any_allowed = true;
      TUTTI_TRY(workflow_items_planner{context, spec, permissions, items, is_shown}.run());
      continue;
    }
    if (allowed.error().code != ec::forbidden)
      return allowed.error();
    denial = allowed.error();
    for (auto& planned : items)
      planned.item.status = failed_bulk_status(*denial);
  }
  if (!is_any_allowed)
    plan.denial = std::move(denial);
  return plan;
}

result<views::restart_point> bulk_restart_point(const planning_context& context,
                                                const bulk_spec& spec, const views::run_name& run,
                                                const bulk_permissions& permissions) {
  const auto& rows = *context.rows;
  auto point = TUTTI_TRY(spec.steps.empty() ? whole_run_point(rows, spec, run)
                                            : step_backfill_point(rows, spec, run));
  if (permissions.on_restart)
    TUTTI_TRY(permissions.on_restart(point.run, point));
  TUTTI_TRY(views::check_subworkflow_approvals(rows, point.run, point.order));
  // A push while the item waits must not change what was planned and permitted.
  if (auto& version = point.order.version) {
    const auto workflow = TUTTI_TRY(views::backfilled_workflow(rows, run.workflow_id));
    const auto number = TUTTI_TRY(resolve_version(workflow, version->name));
    version->name = std::to_string(number);
  }
  point.order.review.kept_steps = spec.kept_steps;
  TUTTI_TRY(review_restart(context, point.run, point.order));
  point.order.caller = spec.author;
  point.order.uuid = bulk_restart_uuid(spec, run);
  point.order.request_time = context.around.now;
  return point;
}

std::string bulk_restart_uuid(const bulk_spec& spec, const views::run_name& run) {
  if (!spec.steps.empty())
    return step_backfill_uuid(spec, run);
  return model::name_uuid(fmt::format("{} {} {} {}", spec.request_id, spec.plan_time,
                                      bulk_instance_label(run), spec.author));
}

/// The guards make the workflow reject the command if the run is unfinished or others would stop.
std::string bulk_restart_command(views::restart_point point) {
  const auto run = point.run;
  const auto command = guarded(restart_command(run, {}, std::move(point)),
                               {.run_finished = true, .spares_other_runs = true});
  return encode_envelope({.to = command.to, .what = command.what});
}

} // namespace tutti::engine
