#include "runtime/engine/views/catalog/workflow_data.hpp"

#include "runtime/access/step_rights.hpp"
#include "runtime/base/text.hpp"
#include "runtime/cron/schedule.hpp"
#include "runtime/engine/rows/row_key.hpp"
#include "runtime/engine/state/run_date.hpp"
#include "runtime/engine/views/dynamic/calls.hpp"
#include "runtime/engine/views/iterations/iteration_rows.hpp"
#include "runtime/engine/views/survey/calendar.hpp"
#include "runtime/model/step_types/python/driver.hpp"

#include <algorithm>

namespace tutti::engine::views::survey {

namespace {

/// Of instances, and of the runs of each.
constexpr std::int64_t checked_runs_max = 5;
/// Of a workflow whose instances use different tables.
constexpr std::int64_t varying_instances_max = 50;
/// Of one workflow, with its dynamic calls.
constexpr std::int64_t checked_iterations_max = 500;
constexpr std::size_t check_results_max = 10'000;

bool is_finished_run(const known_run& run) {
  return is_terminal(run.summary.status);
}

std::string check_identity(const check_result& one) {
  auto identity = one.step_id + '\0' + one.check.name;
  for (const auto& dataset : one.check.datasets)
    identity.append(1, '\0').append(dataset.name_space).append(1, '\0').append(dataset.name);
  return identity;
}

} // namespace

workflow_data::workflow_data(reader& read, std::string id, std::size_t& reads)
  : read_(read),
    id_(std::move(id)),
    reads_(reads),
    datasets_(read.take(read_dataset_links(id_, read.from.of(workflow_entity(id_))))
                .value_or(dataset_links{})
                .links),
    runs_(read.last_runs(id_, checked_runs_max)) {
  // A queue must not hide the results before it.
  if (std::ssize(runs_) == checked_runs_max && std::ranges::none_of(runs_, is_finished_run)) {
    const auto finished = read.workflow(id_).value_or(workflow_state{}).last_ended_instance;
    for (auto& run : read.last_runs(id_, checked_runs_max,
                                    std::min(finished + 1, runs_.back().name.instance_id)))
      runs_.push_back(std::move(run));
  }
  add_earlier_runs();
  reads_ += 2 + runs_.size();
}

/// Goes back to the last success for each table that a param or a branch selects.
void workflow_data::add_earlier_runs() {
  if (datasets_.empty() || runs_.empty())
    return;
  const auto [first, last] = std::ranges::minmax_element(datasets_, {}, &dataset_link::instance_id);
  const auto oldest = first->instance_id;
  const auto before = runs_.back().name.instance_id;
  has_varying_tables_ = oldest != last->instance_id;
  if (!has_varying_tables_ || oldest >= before)
    return;
  const auto count = std::min(before - oldest, varying_instances_max - std::ssize(runs_));
  for (auto& run : read_.last_runs(id_, static_cast<std::size_t>(count), before))
    runs_.push_back(std::move(run));
  lacks_checks_ = runs_.back().name.instance_id > oldest;
}

/// Whether no later instance of its step has succeeded with one of its tables.
bool workflow_data::is_current_result(const check_result& one, std::int64_t instance_id) const {
  return std::ranges::any_of(datasets_, [&](const dataset_link& link) {
    return link.instance_id <= instance_id && link.step_id == one.step_id
           && std::ranges::count(one.check.datasets, link.dataset) > 0;
  });
}

const known_run* workflow_data::last_run() const {
  const auto finished = std::ranges::find_if(runs_, is_finished_run);
  if (finished != runs_.end() && has_failed(finished->summary.status))
    return &*finished;
  return runs_.empty() ? nullptr : &runs_.front();
}

const std::vector<std::string>& workflow_data::failed_dates(time_ms now) {
  constexpr std::int64_t span_max = 400;
  constexpr std::int64_t keys_max = 1000;
  if (failed_dates_)
    return *failed_dates_;
  auto& dates = failed_dates_.emplace();
  const auto& shard = read_.from.of(workflow_entity(id_));
  std::vector<std::int64_t> days;
  auto left = 31;
  const auto visit = [&](std::string_view key, const run_day& runs) {
    if (runs.failed + runs.failed_keys > 0)
      days.push_back(static_cast<std::int64_t>(rows::read_number(key, key.size() - 8)));
    return --left > 0;
  };
  ++reads_;
  read_.take(scan_rows_back<run_day>(shard, run_day_key(id_, 2),
                                     run_day_key(id_, cron::end_of_time_s), visit));
  const auto state = days.empty() ? std::nullopt : read_.workflow(id_);
  const auto definition = state ? read_.definition(*state) : std::nullopt;
  if (!state || !definition)
    return dates;
  const auto calendar = read_.take(
    read_calendar({.rows = shard, .workflow = *state, .definition = *definition, .now = now},
                  std::max(days.back() - 1, days.front() - span_max), days.front() + 1, keys_max));
  std::int64_t key_count = 0;
  for (const auto& day : calendar.value_or(std::vector<calendar_day>{})) {
    key_count += 1 + day.scheduled;
    if (day.has_failure)
      dates.push_back(day_text(day.day));
  }
  reads_ += static_cast<std::size_t>(std::min(key_count, keys_max));
  return dates;
}

const std::vector<model::step>& workflow_data::steps() {
  if (!definition_) {
    const auto state = read_.workflow(id_);
    definition_ = (state ? read_.definition(*state) : std::nullopt).value_or(model::workflow{});
    reads_ += 2 + definition_->steps.size();
  }
  return definition_->steps;
}

std::set<std::string> workflow_data::signals_after(const std::string& step_id) {
  std::set<std::string> own;
  std::multimap<std::string, std::string> others;
  for (const auto& link : read_.uses(id_)) {
    if (link.role != use_role::announces)
      continue;
    const auto is_written = [&](const auto& data) {
      return data.writes && data.step_id == link.step_id;
    };
    if (link.step_id == step_id)
      own.insert(link.name);
    else if (std::ranges::none_of(datasets_, is_written))
      others.emplace(link.step_id, link.name);
  }
  if (own.empty() && !others.empty())
    for (const auto* step : access::steps_reached_from(steps(), step_id))
      for (auto [at, end] = others.equal_range(step->id); at != end && !step->runs_on; ++at)
        own.insert(at->second);
  return own;
}

const std::vector<check_result>& workflow_data::checks() {
  if (checks_)
    return *checks_;
  auto& results = checks_.emplace();
  for (const auto& step : steps())
    if (may_check(step))
      add_checks(step, results);
  return results;
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the loops
bool workflow_data::may_check(const model::step& step) const {
  // A check that has never passed has no link to its dataset.
  const auto type = lower(to_string(step.type));
  auto may = type == "sql" || type == "dbt" || step.signal_outputs
             || model::step_types::python::is_driver(step)
             || std::ranges::count(datasets_, step.id, &dataset_link::step_id) > 0;
  if (step.steps)
    for (const auto& inner : *step.steps)
      may = may || may_check(inner);
  return may;
}

/// An attempt that has not succeeded may have run only some of its checks.
void workflow_data::add_checks(const model::step& definition, std::vector<check_result>& out) {
  const auto has_inner_steps = definition.steps || model::step_types::python::is_driver(definition);
  std::map<std::string, std::pair<std::int64_t, std::int64_t>> newest_runs;
  auto has_succeeded = false;
  for (const auto& latest : runs_) {
    const auto& name = latest.name;
    for (auto run_id = name.run_id;
         run_id > std::max<std::int64_t>(0, name.run_id - checked_runs_max); --run_id) {
      ++reads_;
      const auto step = step_entity(id_, name.instance_id, run_id, definition.id);
      const auto attempt = read_.take(read_attempt(read_.from, step, 0)).value_or(step_state{});
      std::vector<check_result> found;
      add_attempt(step, attempt, found);
      const std::pair run{name.instance_id, run_id};
      for (auto& one : found)
        if ((!has_succeeded || is_current_result(one, name.instance_id))
            && newest_runs.try_emplace(check_identity(one), run).first->second == run)
          out.push_back(std::move(one));
      if (attempt.state.status == model::step_status::succeeded) {
        has_succeeded = true;
        break;
      }
    }
    const auto is_earlier = [&](const dataset_link& link) {
      return link.instance_id < name.instance_id
             && (has_inner_steps || link.step_id == definition.id);
    };
    if (has_succeeded && std::ranges::none_of(datasets_, is_earlier))
      return;
  }
}

/// The failed calls first, and then the newest.
// NOLINTNEXTLINE(misc-no-recursion): as deep as the loops
void workflow_data::add_calls(const entity_id& step, const step_state& attempt,
                              std::vector<check_result>& out) {
  const driver_view driver{step, *attempt.driver};
  std::set<std::int64_t> seen;
  for (const auto filter : {call_filter::failed, call_filter::all}) {
    call_query query{.first = checked_iterations_max - iteration_count_, .filter = filter};
    if (filter == call_filter::all)
      query.after = std::max<std::int64_t>(0, driver.state.submitted - query.first);
    lacks_checks_ = lacks_checks_ || query.after > 0;
    const auto page = read_.take(read_calls(read_.from, driver, query)).value_or(call_page{});
    iteration_count_ += std::ssize(page.calls);
    reads_ += 2 * page.calls.size();
    for (const auto& call : page.calls)
      if (seen.insert(call.number).second)
        add_attempt(call.step(),
                    read_.take(read_attempt(read_.from, call.step(), 0)).value_or(step_state{}),
                    out);
  }
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the loops
void workflow_data::add_attempt(const entity_id& step, const step_state& attempt,
                                std::vector<check_result>& out) {
  auto checks = model::data_checks_of(attempt.artifacts);
  lacks_checks_ = lacks_checks_ || checks.size() == model::data_entries_max
                  || out.size() >= check_results_max;
  if (out.size() >= check_results_max)
    return;
  for (auto& check : checks) {
    // The iterations or instances of a step may write different datasets.
    if (check.datasets.empty() && (step.workflow_id != id_ || has_varying_tables_))
      check.datasets = model::datasets_of(attempt.artifacts).outputs;
    out.push_back({.check = std::move(check),
                   .run = {step.workflow_id, step.instance_id, step.run_id},
                   .step_id = step.step_id,
                   .time = attempt.state.end_time.value_or(0)});
  }
  if (attempt.driver)
    add_calls(step, attempt, out);
  if (!attempt.loop && !attempt.repeat)
    return;
  const auto loop = iterations::snapshot_of(step, attempt);
  const auto failures = loop.statuses.failures();
  for (const auto& group : {failures, set_difference(loop.statuses.ended(), failures)}) {
    const auto count = std::min(group.count(), checked_iterations_max - iteration_count_);
    lacks_checks_ = lacks_checks_ || count < group.count();
    iteration_count_ += count;
    interval_set newest;
    for (const auto number : set_members(group, group.count() - count, count))
      newest.add(number);
    for (const auto& iteration : read_.take(iterations::read_steps(read_.from, loop, newest))
                                   .value_or(iterations::steps_by_iteration{})) {
      reads_ += iteration.second.size();
      for (const auto& inner : iteration.second)
        add_attempt(inner.step, inner.attempt, out);
    }
  }
}

} // namespace tutti::engine::views::survey
