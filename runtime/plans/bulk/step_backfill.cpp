#include "runtime/plans/bulk/step_backfill.hpp"

#include "runtime/access/step_rights.hpp"
#include "runtime/engine/entities/workflow/version_names.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/step_types/python/driver.hpp"
#include "runtime/plans/bulk/assess.hpp"
#include "runtime/plans/bulk/rerun_sweep.hpp"
#include "runtime/views/approvals/restart_checks.hpp"
#include "runtime/views/backfills/backfill.hpp"
#include "runtime/views/rows.hpp"
#include "runtime/views/summary/generated.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace tutti::engine {

namespace {

/// The action stores the list of its runs in one row.
constexpr std::size_t step_backfill_dates_max = 10'000;
constexpr std::int64_t step_backfill_reads_max = 500'000;

status check_backfilled_step(const model::workflow& definition, const std::string& id,
                             std::int64_t version) {
  std::vector<std::string_view> known;
  for (const auto& step : definition.steps) {
    if (step.runs_on)
      continue;
    if (step.id == id)
      return unit{};
    if (step.steps && std::ranges::count(access::all_steps(*step.steps), id, &model::step::id) > 0)
      return bad_request(fmt::format("Cannot backfill step [{}] alone, because it is inside [{}]. "
                                     "Backfill the step [{}], which repeats all steps inside it",
                                     id, step.id, step.id));
    if (!views::summaries::is_generated_step(step) && known.size() < 30)
      known.emplace_back(step.id);
  }
  if (known.empty() && std::ranges::any_of(definition.steps, [](const model::step& step) {
        return model::step_types::python::is_driver(step);
      }))
    return bad_request(fmt::format(
      "Cannot backfill step [{}] alone, because workflow [{}] is dynamic: its calls are made at "
      "run time. To repeat whole dates, backfill without steps, and with a new name (--name)",
      id, definition.id));
  return bad_request(fmt::format("Version {} of workflow [{}] has no step [{}]. Its steps are: {}",
                                 version, definition.id, id, fmt::join(known, ", ")));
}

/// Returns the number of the version that the backfill uses.
result<std::int64_t> check_backfilled_steps(const shard_reader& rows, const bulk_request& request) {
  const auto& id = request.backfilled_workflow;
  const auto workflow = TUTTI_TRY(views::backfilled_workflow(rows, id));
  const auto number = TUTTI_TRY(resolve_version(workflow, request.spec.version));
  const auto version = TUTTI_TRY(views::read_version(rows, id, number));
  if (!version)
    return bad_request(fmt::format("Workflow [{}] no longer has version {}", id, number));
  for (const auto& step : request.spec.steps)
    TUTTI_TRY(check_backfilled_step(version->workflow, step, number));
  return number;
}

/// Dates that the backfill leaves out for one reason.
struct omitted_dates {
  std::int64_t count = 0;
  std::string first{};

  void add(const work_key& key) {
    if (count++ == 0)
      first = key.text();
  }

  void warn(std::vector<std::string>& warnings, std::string_view reason) const {
    if (count > 0)
      warnings.push_back(fmt::format("Leaves out [{}]{}: {}", first,
                                     count > 1 ? fmt::format(" and {} more", count - 1) : "",
                                     reason));
  }
};

class backfilled_runs {
public:
  backfilled_runs(const planning_context& context, step_backfill_selection& selection)
    : request_(selection.request),
      warnings_(selection.warnings),
      omitted_count_(selection.omitted_date_count),
      now_(context.around.now),
      read_(*context.rows) {}

  status select() {
    auto scope = request_.scope;
    scope.missing = scope.has_history = true;
    rerun_sweep sweep{request_.backfilled_workflow, scope};
    std::size_t count = 0;
    while (!sweep.is_done() && !read_.failed() && count <= step_backfill_dates_max)
      for (const auto& key : sweep.next(read_, states_, now_)) {
        ++count;
        add(*key.state);
      }
    if (count > step_backfill_dates_max)
      return bad_request(fmt::format("A backfill of steps can have {} dates; split the range",
                                     step_backfill_dates_max));
    omitted_count_ = without_run_.count + failed_.count;
    without_run_.warn(warnings_, "there is no run whose other results could be kept. Backfill "
                                 "such dates without naming steps");
    failed_.warn(warnings_, "the run has failed or was stopped. Include the failed dates "
                            "(--restart-failed) to recompute them too");
    if (!request_.has_successful_dates && request_.scope.stale
        && (events_.incomplete() || states_.incomplete()))
      warnings_.emplace_back("Not all inputs were checked, so other dates may be stale too");
    return read_.finish(unit{});
  }

private:
  void add(const views::survey::key_state& key) {
    const auto* run = key.record.current_run();
    const auto is_for_all = request_.has_successful_dates;
    if (!run) {
      if (is_for_all)
        without_run_.add(key.record.key);
      return;
    }
    const auto has_failed = run->state == time_state::failed || run->state == time_state::stopped;
    if (has_failed ? request_.scope.failed
                   : is_for_all || (request_.scope.stale && key.needs_refresh()))
      request_.targets.push_back({key.workflow_id, run->instance_id, run->run_id});
    else if (has_failed && is_for_all)
      failed_.add(key.record.key);
  }

  bulk_request& request_;
  std::vector<std::string>& warnings_;
  std::int64_t& omitted_count_;
  time_ms now_;
  views::survey::reader read_;
  views::survey::event_finder events_{read_, step_backfill_reads_max};
  views::survey::key_states states_{read_, events_, now_};
  omitted_dates without_run_;
  omitted_dates failed_;
};

} // namespace

result<step_backfill_selection> select_step_backfill(const planning_context& context,
                                                     const bulk_request& request,
                                                     const bulk_permissions& permissions) {
  if (permissions.on_workflow)
    TUTTI_TRY(permissions.on_workflow(request.backfilled_workflow));
  for (const auto& bound : {request.scope.from, request.scope.to})
    if (!views::survey::days_of_value(bound))
      return bad_request("A backfill of steps needs [from] and [to], written like 2026-01-05 or "
                         "2026-01-05T07");
  const auto version = TUTTI_TRY(check_backfilled_steps(*context.rows, request));
  step_backfill_selection selection{.request = request};
  selection.request.spec.version = std::to_string(version);
  TUTTI_TRY((backfilled_runs{context, selection}.select()));
  std::ranges::sort(selection.request.targets);
  return selection;
}

std::string step_backfill_uuid(const bulk_spec& spec, const views::run_name& run) {
  return model::name_uuid(fmt::format("backfill of steps {} {}.{} {} {}",
                                      fmt::join(spec.steps, ","), bulk_instance_label(run),
                                      run.run_id, spec.version, spec.name));
}

bool is_step_backfill_result(const bulk_spec& spec, const views::run_name& run,
                             const run_summary& summary) {
  return summary.uuid
         == step_backfill_uuid(spec, {run.workflow_id, run.instance_id, run.run_id - 1});
}

result<views::restart_point> step_backfill_point(const shard_reader& rows, const bulk_spec& spec,
                                                 const views::run_name& run) {
  views::restart_point point{.run = run, .order = {}};
  point.order.version = restart_version{.name = spec.version};
  auto& restart = point.order.restart.emplace();
  restart.restart_path.push_back({run.workflow_id, run.instance_id, std::nullopt});
  // A loop or subworkflow may read what the step writes without any param showing it.
  restart.downstream_policy = model::run_policy::restart_from_beginning;
  // Approvals in subworkflows must allow a restart from each of the steps.
  for (const auto& step : spec.steps) {
    auto from_step = point.order;
    from_step.policy = from_step.restart->restart_policy = model::run_policy::restart_from_specific;
    from_step.restart->restart_path.back().step_id = step;
    TUTTI_TRY(views::check_subworkflow_approvals(rows, run, from_step));
  }
  restart.repeated_steps = spec.steps;
  return point;
}

} // namespace tutti::engine
