#include "runtime/engine/views/partitions/staleness.hpp"

#include "runtime/model/json.hpp"

#include <algorithm>

namespace tutti::engine::views::survey {

namespace {

constexpr std::size_t instances_per_workflow_max = 1000;
/// Bounds the stack. Jobs are evaluated oldest first, so a chain of days does not get deep.
constexpr int staleness_depth_max = 100;
/// How long a trigger's run is expected after its event.
constexpr time_ms trigger_delay_max_ms = 30'000;

json::object stale_cause(const run_input& input, const stored_signal& event) {
  json::object params;
  for (const auto& [name, value] : input.partition.params)
    params[name] = model::to_json(value);
  return {{"signal", text(input.partition.signal)},
          {"params", std::move(params)},
          {"time", announce_time(event)}};
}

} // namespace

std::optional<known_run> staleness::last_success(const known_run& latest) {
  constexpr std::int64_t restarts_max = 10;
  std::optional run{latest};
  while (run && run->summary.status != model::run_status::succeeded) {
    auto earlier = run->name;
    if (--earlier.run_id == 0 || latest.name.run_id - earlier.run_id > restarts_max)
      return std::nullopt;
    run = read_.run(earlier);
  }
  return run;
}

void staleness::load(const std::string& workflow_id, workflow_jobs& all) {
  const auto id = triggers_entity(workflow_id);
  all.triggers = read_.take(load_triggers(id, read_.from.of(id))).value_or(triggers_memory{});
  const auto count = std::min(instances_per_workflow_max, instances_left_);
  auto runs = read_.last_runs(workflow_id, count + 1);
  incomplete_ = incomplete_ || runs.size() > count;
  runs.resize(std::min(runs.size(), count));
  instances_left_ -= runs.size();
  input_reader inputs{read_};
  std::map<std::string, partition_job*> by_identity;
  for (auto latest = runs.rbegin(); latest != runs.rend(); ++latest) {
    auto success = last_success(*latest);
    auto found = inputs.of(success ? *success : *latest);
    if (found.inputs.empty())
      continue;
    auto*& job = by_identity[found.identity];
    if (!job)
      job = &all.jobs.emplace_back();
    all.by_instance[latest->name.instance_id] = job;
    job->is_active = job->is_active || !is_terminal(latest->summary.status);
    job->last_create_time = std::max(job->last_create_time, latest->summary.create_time);
    if (success
        && (!job->success || success->summary.start_time >= job->success->summary.start_time)) {
      job->success = std::move(success);
      job->key = std::move(found.key);
      job->inputs = std::move(found.inputs);
    }
  }
}

staleness::workflow_jobs& staleness::jobs_of(const std::string& workflow_id) {
  const auto [entry, is_new] = workflows_.try_emplace(workflow_id);
  if (!is_new)
    return entry->second;
  const auto* catalog = read_.entry(workflow_id);
  const auto is_input = [](const signal_link& link) { return link.role != signal_role::announces; };
  if (catalog && std::ranges::any_of(catalog->links, is_input))
    load(workflow_id, entry->second);
  return entry->second;
}

partition_job* staleness::job_of(const stored_signal& event) {
  const auto producer = producer_of(event);
  if (!producer)
    return nullptr;
  const auto& jobs = jobs_of(producer->workflow_id).by_instance;
  const auto found = jobs.find(producer->instance_id);
  return found == jobs.end() ? nullptr : found->second;
}

bool staleness::will_trigger(const partition_job& job, const stored_signal& event) {
  const auto time = event.what.create_time;
  if (time < job.last_create_time || time + trigger_delay_max_ms < now_)
    return false;
  for (const auto& [uuid, trigger] : jobs_of(job.success->name.workflow_id).triggers.triggers)
    for (const auto& signal : trigger.signals)
      if (signal.name == event.what.name && signal.since < event.what.seq_id
          && (trigger.definition.key_params || !event.is_repeat))
        return true;
  return false;
}

// NOLINTNEXTLINE(misc-no-recursion): the depth is limited
void staleness::evaluate_input(partition_job& job, const run_input& input) {
  const auto event = events_.newest(input.partition);
  auto* producer = event ? job_of(*event) : nullptr;
  if (!event || producer == &job)
    return;
  if (producer)
    evaluate(*producer);
  const auto is_replaced = announce_time(*event) > input.read_time;
  const auto is_inherited = producer && producer->is_stale();
  if (!is_replaced && !is_inherited)
    return;
  auto cause = stale_cause(input, *event);
  if (is_inherited) {
    cause["upstream"] = reasons::run_json(producer->success->name);
    job.stale_producers.push_back(producer);
  }
  job.causes.push_back(std::move(cause));
  job.expects_trigger = job.expects_trigger || (is_replaced && will_trigger(job, *event));
}

// NOLINTNEXTLINE(misc-no-recursion): the depth is limited
void staleness::evaluate(partition_job& job) {
  incomplete_ = incomplete_ || depth_ == staleness_depth_max;
  if (depth_ == staleness_depth_max || std::exchange(job.is_evaluated, true))
    return;
  ++depth_;
  for (const auto& input : job.inputs)
    evaluate_input(job, input);
  --depth_;
}

std::vector<const partition_job*> staleness::stale_jobs(const std::string& workflow_id) {
  std::vector<const partition_job*> stale;
  for (auto& job : jobs_of(workflow_id).jobs) {
    evaluate(job);
    if (job.is_stale())
      stale.push_back(&job);
  }
  return stale;
}

const partition_job* staleness::stale_producer(const stored_signal& event) {
  auto* job = job_of(event);
  if (job)
    evaluate(*job);
  return job && job->is_stale() ? job : nullptr;
}

} // namespace tutti::engine::views::survey
