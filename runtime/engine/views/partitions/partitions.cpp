#include "runtime/engine/views/partitions/partitions.hpp"

#include "runtime/base/text.hpp"
#include "runtime/engine/views/partitions/staleness.hpp"
#include "runtime/model/signals/signal_keys.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

namespace tutti::engine::views::survey {

namespace {

constexpr std::size_t linked_workflows_max = 200;

/// Adds the workflows that the steps call by a fixed ID.
// NOLINTNEXTLINE(misc-no-recursion): the depth of a definition is limited
void add_called_workflows(const std::vector<model::step>& steps, std::vector<std::string>& ids) {
  for (const auto& step : steps) {
    const auto* param = step.type == model::step_type::subworkflow && step.params
                          ? step.params->find("subworkflow_id")
                          : nullptr;
    if (const auto* id = param && param->literal ? param->literal->as<std::string>() : nullptr)
      ids.push_back(*id);
    if (step.steps)
      add_called_workflows(*step.steps, ids);
  }
}

/// Walks the signal links of the catalog.
class link_walker {
public:
  explicit link_walker(reader& read) : read_(read) {}

  std::vector<std::string> signals(const std::string& workflow_id, bool are_outputs) {
    std::vector<std::string> names;
    if (const auto* entry = read_.entry(workflow_id))
      for (const auto& link : entry->links)
        if ((link.role == signal_role::announces) == are_outputs
            && read_.from.shows_signal(link.signal))
          names.push_back(link.signal);
    return names;
  }

  std::vector<std::string> workflows(const std::string& signal, bool are_producers) {
    std::vector<std::string> ids;
    merged_scan scan{read_};
    scan.add_all(rows::facet_prefix(facet::signal, signal));
    for (auto row = scan.next(); row && ids.size() < linked_workflows_max; row = scan.next())
      if (std::ranges::count(signals(row->id(), are_producers), signal) > 0)
        ids.push_back(row->id());
    incomplete_ = incomplete_ || scan.more() || ids.size() == linked_workflows_max;
    return ids;
  }

  void add_consumers(const std::string& signal, std::vector<std::string>& ids) {
    if (!visited_.insert(signal).second)
      return;
    for (auto& id : workflows(signal, false)) {
      incomplete_ = incomplete_ || ids.size() >= linked_workflows_max;
      if (ids.size() < linked_workflows_max && std::ranges::count(ids, id) == 0)
        ids.push_back(std::move(id));
    }
  }

  /// Appends all workflows downstream of those in `ids`, nearest first.
  void add_downstream(std::vector<std::string>& ids) {
    for (std::size_t i = 0; i < ids.size(); ++i)
      for (const auto& producer : with_subworkflows(ids[i]))
        for (const auto& signal : signals(producer, true))
          add_consumers(signal, ids);
  }

  bool incomplete() const { return incomplete_; }

private:
  /// The workflow and those that it calls at any depth, except those of earlier results.
  std::vector<std::string> with_subworkflows(const std::string& workflow_id) {
    constexpr auto expanded_max = 5 * linked_workflows_max;
    std::vector<std::string> found;
    for (std::vector<std::string> open{workflow_id}; !open.empty();) {
      const auto id = std::move(open.back());
      open.pop_back();
      incomplete_ = incomplete_ || expanded_.size() == expanded_max;
      if (expanded_.size() == expanded_max || !read_.entry(id) || !expanded_.insert(id).second)
        continue;
      found.push_back(id);
      const auto state = read_.workflow(id).value_or(workflow_state{});
      const auto number = state.active_version != 0 ? state.active_version : state.latest_version;
      if (const auto version = read_.row<model::workflow_version>(workflow_entity(id),
                                                                  rows::version(id, number)))
        add_called_workflows(version->workflow.steps, open);
    }
    return found;
  }

  reader& read_;
  std::set<std::string> visited_;
  std::set<std::string> expanded_;
  bool incomplete_ = false;
};

/// The first param that is a date, or else the first param.
std::string default_partition_key(const model::signal_values& params) {
  for (const auto& [name, value] : params)
    if (model::day_of_key(model::key_text(value)))
      return name;
  return params.empty() ? std::string{} : params.begin()->first;
}

/// If all keys are dates, adds the days between them, or between the bounds of the range.
void add_calendar_days(std::set<std::string>& keys, const partition_query& query) {
  const auto is_date = [](const std::string& key) { return model::day_of_key(key).has_value(); };
  if (keys.empty() || !std::ranges::all_of(keys, is_date))
    return;
  const auto first
    = model::day_of_key(query.range.from).value_or(*model::day_of_key(*keys.begin()));
  const auto last = model::day_of_key(query.range.to).value_or(*model::day_of_key(*keys.rbegin()));
  for (auto day = std::max(first, last - static_cast<std::int64_t>(query.first)); day <= last;
       ++day)
    keys.insert(model::compact_date_of(day));
}

void put_partition_date(json::object& out, const std::string& key) {
  if (const auto day = model::day_of_key(key))
    out["date"] = text(model::iso_date_of(*day));
}

json::object partition_json(reader& read, staleness& runs, const std::string& key,
                            const std::optional<stored_signal>& event) {
  json::object out{{"value", text(key)}, {"state", event ? "present" : "missing"}};
  put_partition_date(out, key);
  if (!event)
    return out;
  out["time"] = announce_time(*event);
  out["seq_id"] = event->what.seq_id;
  if (const auto run = producer_of(*event); run && read.from.shows_workflow(run->workflow_id))
    out["producer"] = reasons::run_json({run->workflow_id, run->instance_id, run->run_id});
  if (const auto* job = runs.stale_producer(*event)) {
    out["state"] = job->is_running() ? "running" : "stale";
    out["causes"] = job->causes;
  }
  return out;
}

json::object stale_run_json(reader& read, const partition_job& job) {
  const auto& run = job.success->name;
  auto out = reasons::run_json(run);
  if (const auto* entry = read.entry(run.workflow_id))
    out["owner"] = text(entry->owner);
  const auto& key = job.key;
  out["partition"] = text(key);
  put_partition_date(out, key);
  out["state"] = job.stale_producers.empty() ? "ready" : "waiting";
  if (job.is_running())
    out["state"] = "running";
  out["causes"] = job.causes;
  return out;
}

/// The workflows of the focus: the one that it names, or the producers of its signal.
result<std::vector<std::string>> focused_workflows(reader& read, event_finder& events,
                                                   link_walker& links,
                                                   const stale_run_query& query) {
  const auto name = query.focus.substr(query.focus.find(':') + 1);
  if (query.focus.starts_with("workflow:")) {
    if (!read.entry(name) && !read.failed())
      return no_workflow(name);
    return std::vector{name};
  }
  auto ids = links.workflows(name, true);
  const auto latest = events.latest(name);
  if (!latest && ids.empty() && links.workflows(name, false).empty() && !read.failed())
    return error{ec::not_found, fmt::format("no signal is named [{}]", name)};
  // Definitions do not name the signals that a step chooses at run time.
  if (const auto run = latest ? producer_of(*latest) : std::nullopt;
      run && std::ranges::count(ids, run->workflow_id) == 0)
    ids.push_back(run->workflow_id);
  if (query.downstream)
    links.add_consumers(name, ids);
  return ids;
}

/// Inserts the stale producers of the jobs, each before the first job that waits for it.
// NOLINTNEXTLINE(misc-no-recursion): each job is visited once, and producers were evaluated first
void add_with_producers(const partition_job* job, std::set<const partition_job*>& seen,
                        std::vector<const partition_job*>& ordered) {
  if (!seen.insert(job).second)
    return;
  for (const auto* producer : job->stale_producers)
    add_with_producers(producer, seen, ordered);
  ordered.push_back(job);
}

} // namespace

bool is_key_before(const std::string& left, const std::string& right) {
  const auto rank = [](const std::string& key) {
    return digits_at(key, 0) == key.size() ? key.size() : std::string::npos;
  };
  return rank(left) != rank(right) ? rank(left) < rank(right) : left < right;
}

bool key_range::contains(const std::string& key) const {
  return (from.empty() || !is_key_before(key, from)) && (to.empty() || !is_key_before(to, key));
}

json_result partitions(const shard_reader& from, const partition_query& query) {
  reader read{from};
  event_finder events{read};
  link_walker links{read};
  const auto latest = events.latest(query.signal);
  if (read.failed())
    return read.finish(json::object{});
  if (!latest)
    return error{ec::not_found, fmt::format("signal [{}] has no events", query.signal)};
  const auto param = query.key.empty()
                       ? default_partition_key(latest->what.params.value_or(model::signal_values{}))
                       : query.key;
  std::set<std::string> keys;
  events.add_keys(query.signal, param, keys);
  if (keys.empty() && !read.failed())
    return bad_request(fmt::format("signal [{}] has no partitions, because its events have no {}",
                                   query.signal,
                                   param.empty() ? "params" : "param [" + param + "]"));
  // What the inputs of its producers have, the signal should have too.
  for (const auto& producer : links.workflows(query.signal, true))
    for (const auto& input : links.signals(producer, false))
      events.add_keys(input, param, keys);
  add_calendar_days(keys, query);
  std::erase_if(keys, [&](const std::string& key) { return !query.range.contains(key); });
  std::vector<std::string> ordered{keys.begin(), keys.end()};
  std::sort(ordered.rbegin(), ordered.rend(), is_key_before);
  ordered.resize(std::min(ordered.size(), query.first));
  staleness runs{read, events, query.now};
  json::array listed(ordered.size());
  for (auto i = ordered.size(); i-- > 0;)
    listed[i]
      = partition_json(read, runs, ordered[i],
                       events.newest({.signal = query.signal,
                                      .params = {{param, model::signal_value{ordered[i]}}}}));
  return read.finish(
    json::object{{"signal", text(query.signal)},
                 {"key", text(param)},
                 {"partitions", std::move(listed)},
                 {"has_more", keys.size() > ordered.size()},
                 {"incomplete", events.incomplete() || links.incomplete() || runs.incomplete()}});
}

json_result stale_runs(const shard_reader& from, const stale_run_query& query) {
  reader read{from};
  event_finder events{read};
  link_walker links{read};
  auto ids = focused_workflows(read, events, links, query);
  if (!ids)
    return ids.error();
  if (query.downstream)
    links.add_downstream(*ids);
  staleness runs{read, events, query.now};
  std::set<const partition_job*> seen;
  std::vector<const partition_job*> ordered;
  for (const auto& id : *ids)
    for (const auto* job : runs.stale_jobs(id)) {
      if (!query.range.contains(job->key))
        continue;
      if (query.downstream)
        add_with_producers(job, seen, ordered);
      else
        ordered.push_back(job);
    }
  json::array listed;
  for (const auto* job : ordered)
    listed.push_back(stale_run_json(read, *job));
  return read.finish(
    json::object{{"focus", text(query.focus)},
                 {"runs", std::move(listed)},
                 {"incomplete", events.incomplete() || links.incomplete() || runs.incomplete()}});
}

} // namespace tutti::engine::views::survey
