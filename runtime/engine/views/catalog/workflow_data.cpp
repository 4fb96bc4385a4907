#include "runtime/engine/views/catalog/workflow_data.hpp"

#include "runtime/access/step_rights.hpp"
#include "runtime/base/text.hpp"

#include <algorithm>

namespace tutti::engine::views::survey {

namespace {

/// Of instances, and of the runs of each.
constexpr std::int64_t checked_runs_max = 5;

} // namespace

workflow_data::workflow_data(reader& read, std::string id, std::size_t& reads)
  : read_(read),
    id_(std::move(id)),
    reads_(reads),
    datasets_(read.take(read_dataset_links(id_, read.from.of(workflow_entity(id_))))
                .value_or(dataset_links{})
                .links),
    runs_(read.last_runs(id_, checked_runs_max)) {
  reads_ += 2 + runs_.size();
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
  for (const auto& link : read_.entry(id_)->links) {
    if (link.role != signal_role::announces)
      continue;
    const auto is_written = [&](const auto& data) {
      return data.writes && data.step_id == link.step_id;
    };
    if (link.step_id == step_id)
      own.insert(link.signal);
    else if (std::ranges::none_of(datasets_, is_written))
      others.emplace(link.step_id, link.signal);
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
  checks_.emplace();
  // A check that has never passed has no link to its dataset.
  for (const auto& step : steps())
    if (const auto type = lower(to_string(step.type));
        type == "sql" || type == "dbt" || step.signal_outputs
        || std::ranges::any_of(datasets_,
                               [&](const auto& link) { return link.step_id == step.id; }))
      add_checks(step.id);
  return *checks_;
}

void workflow_data::add_checks(const std::string& step_id) {
  for (const auto& latest : runs_)
    for (auto run = latest.name;
         run.run_id > std::max<std::int64_t>(0, latest.name.run_id - checked_runs_max);
         --run.run_id) {
      ++reads_;
      const auto attempt
        = read_
            .take(
              read_attempt(read_.from, step_entity(id_, run.instance_id, run.run_id, step_id), 0))
            .value_or(step_state{});
      const auto found = model::data_checks_of(attempt.artifacts);
      for (const auto& check : found)
        checks_->push_back({.check = check,
                            .run = run,
                            .step_id = step_id,
                            .time = attempt.state.end_time.value_or(0)});
      if (!found.empty() || attempt.state.status == model::step_status::succeeded)
        return;
    }
}

} // namespace tutti::engine::views::survey
