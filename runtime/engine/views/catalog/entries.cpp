#include "runtime/engine/views/catalog/entries.hpp"

#include "runtime/base/text.hpp"
#include "runtime/engine/views/partitions/declared_signals.hpp"
#include "runtime/model/signals/signal_keys.hpp"

#include <algorithm>
#include <array>

namespace tutti::engine::views::survey {

namespace {

constexpr std::size_t catalog_workflows_max = 200;
constexpr std::size_t catalog_reads_max = 30'000;
/// Lateness reads up to a few hundred events.
constexpr std::size_t declaration_read_cost = 50;
constexpr std::array<std::string_view, 3> check_statuses{"failed", "warned", "passed"};

lineage_node node_of_dataset(const model::dataset& dataset) {
  return {.kind = node_kind::dataset, .name = dataset.name, .name_space = dataset.name_space};
}

json::object catalog_name_json(const lineage_node& node) {
  json::object out{{"id", text(node.id())},
                   {"kind", text(to_string(node.kind))},
                   {"name", text(node.name)}};
  if (!node.is_signal())
    out["namespace"] = text(node.name_space);
  return out;
}

/// The worst come first.
void put_checks(json::object& out, const std::vector<const check_result*>& results,
                std::size_t count) {
  json::object counts;
  json::array listed;
  for (const auto outcome : check_statuses) {
    std::size_t total = 0;
    for (const auto* one : results) {
      if (one->check.status != outcome)
        continue;
      ++total;
      if (listed.size() < count)
        listed.push_back(
          json::object{{"name", text(one->check.name.empty() ? one->step_id : one->check.name)},
                       {"status", text(outcome)},
                       {"message", text(one->check.message)},
                       {"run", reasons::run_json(one->run)},
                       {"step_id", text(one->step_id)},
                       {"time", one->time}});
    }
    counts[outcome] = total;
  }
  out["check_counts"] = std::move(counts);
  out["checks"] = std::move(listed);
}

} // namespace

workflow_data& catalog_entries::workflow(const std::string& id) {
  return workflows_.try_emplace(id, read_, id, reads_).first->second;
}

std::vector<std::string> catalog_entries::workflows_of(facet kind, const std::string& name,
                                                       bool& is_incomplete) {
  std::vector<std::string> ids;
  merged_scan scan{read_};
  scan.add_all(rows::facet_prefix(kind, name));
  reads_ += read_.from.shards;
  for (auto row = scan.next(); row && ids.size() < catalog_workflows_max;
       row = scan.next(), ++reads_)
    if (const auto* entry = read_.entry(row->id()); entry && !entry->trial)
      ids.push_back(row->id());
  is_incomplete = scan.more() || ids.size() == catalog_workflows_max;
  return ids;
}

std::vector<lineage_node> catalog_entries::datasets_named(const std::string& name) {
  std::vector<lineage_node> nodes;
  std::set<std::string> ids;
  auto is_incomplete = false;
  for (const auto& id : workflows_of(facet::dataset, name, is_incomplete))
    for (const auto& link : workflow(id).datasets())
      if (lower(link.dataset.name) == name && ids.size() < catalog_workflows_max
          && ids.insert(node_of_dataset(link.dataset).id()).second)
        nodes.push_back(node_of_dataset(link.dataset));
  return nodes;
}

catalog_entries::links catalog_entries::signal_links(const std::string& name) {
  links found{.signals = {name}};
  auto ids = workflows_of(facet::signal, name, found.is_incomplete);
  // Many consumers must not hide the producers.
  if (auto has_more = found.is_incomplete)
    std::ranges::move(workflows_of(facet::producer, name, has_more), std::back_inserter(ids));
  for (const auto& id : ids)
    for (const auto& link : read_.uses(id))
      if (link.kind == use_kind::signal && link.name == name)
        (link.role == use_role::announces ? found.producers : found.consumers)[id].insert(
          link.step_id);
  for (const auto& producer : found.producers) {
    auto& data = workflow(producer.first);
    for (const auto& link : data.datasets())
      if (link.writes && data.signals_after(link.step_id).contains(name))
        found.datasets.emplace(node_of_dataset(link.dataset).id(), node_of_dataset(link.dataset));
  }
  if (const auto event = event_finder{read_}.latest(name))
    found.update_time = event->time;
  return found;
}

catalog_entries::links catalog_entries::dataset_links_of(const lineage_node& node) {
  links found;
  found.datasets.emplace(node.id(), node);
  for (const auto& id : workflows_of(facet::dataset, node.name, found.is_incomplete))
    for (const auto& link : workflow(id).datasets()) {
      if (link.dataset.name != node.name || link.dataset.name_space != node.name_space)
        continue;
      (link.writes ? found.producers : found.consumers)[id].insert(link.step_id);
      if (!link.writes)
        continue;
      found.update_time = std::max(found.update_time, link.time);
      found.signals.merge(workflow(id).signals_after(link.step_id));
    }
  for (const auto& source : lineage_.sources())
    if (source.status.dataset_name == node.name
        && source.status.dataset_namespace == node.name_space)
      found.signals.insert(source.definition.signal);
  std::erase_if(found.signals, [this](const auto& name) { return !read_.from.shows_signal(name); });
  return found;
}

const std::optional<json::object>& catalog_entries::declaration(const std::string& signal) {
  const auto [entry, is_new] = declarations_.try_emplace(signal);
  if (is_new) {
    entry->second = signal_declaration_json(read_, signal, now_);
    reads_ += entry->second ? declaration_read_cost : 1;
  }
  return entry->second;
}

json::array catalog_entries::workflows_json(const step_sets& workflows, std::size_t count) {
  json::array listed;
  for (const auto& [id, steps] : workflows) {
    if (listed.size() == count)
      break;
    const auto* entry = read_.entry(id);
    json::object out{{"workflow_id", text(id)},
                     {"owner", text(entry->owner)},
                     {"paused", entry->paused}};
    out["step_ids"] = json::array(steps.upper_bound(""), steps.end());
    if (const auto* run = workflow(id).last_run())
      out["last_run"] = brief_json(*run);
    listed.push_back(std::move(out));
  }
  return listed;
}

bool catalog_entries::has_dated_partitions(const std::string& signal) {
  event_finder events{read_};
  reads_ += 2;
  if (events.scheme(signal).time_dimension())
    return true;
  const auto latest = events.latest(signal);
  return latest && std::ranges::any_of(latest->params, [](const auto& param) {
           return days_of_value(model::key_text(param.second)).has_value();
         });
}

/// Without dated partitions, a later success makes up for a failed date.
void catalog_entries::put_failed_dates(json::object& out, links& found) {
  if (std::ranges::none_of(found.signals,
                           [this](const auto& name) { return has_dated_partitions(name); }))
    return;
  auto& listed = out["producers"].as_array();
  for (std::size_t index = 0; const auto& producer : found.producers) {
    if (reads_ > catalog_reads_max) {
      found.is_incomplete = true;
      return;
    }
    const auto& dates = workflow(producer.first).failed_dates(now_);
    found.has_failed_dates = found.has_failed_dates || !dates.empty();
    if (auto* entry = listed.if_contains(index++); entry && !dates.empty())
      entry->as_object()["failed_dates"] = json::array(dates.begin(), dates.end());
  }
}

/// Of the first signal that is late, or else of the last that declares a freshness.
void catalog_entries::put_freshness(json::object& out, const links& found) {
  for (const auto& signal : found.signals) {
    const auto& declared = declaration(signal);
    if (!declared || !declared->contains("freshness"))
      continue;
    out["freshness"] = declared->at("freshness");
    if (const auto* late = declared->if_contains("late")) {
      (out["late"] = *late).as_object()["signal"] = text(signal);
      return;
    }
  }
}

/// A check that names no dataset is about what its step writes or announces.
std::vector<const check_result*> catalog_entries::checks_of(links& found) {
  std::vector<const check_result*> results;
  auto writers = found.producers;
  if (!found.datasets.empty())
    for (const auto& consumer : found.consumers)
      writers.try_emplace(consumer.first);
  const auto is_own = [&](const model::dataset& dataset) {
    return found.datasets.contains(node_of_dataset(dataset).id());
  };
  for (const auto& [id, steps] : writers) {
    if (reads_ > catalog_reads_max) {
      found.is_incomplete = true;
      break;
    }
    for (const auto& one : workflow(id).checks())
      if (one.check.datasets.empty() || found.datasets.empty()
            ? steps.contains(one.step_id)
            : std::ranges::any_of(one.check.datasets, is_own))
        results.push_back(&one);
    found.is_incomplete = found.is_incomplete || workflow(id).lacks_checks();
  }
  return results;
}

std::string_view catalog_entries::status_of(const json::object& entry, const links& found) {
  const auto& counts = entry.at("check_counts");
  if (entry.contains("late"))
    return "late";
  if (counts.at("failed") != 0)
    return "check_failed";
  if (found.has_failed_dates)
    return "producer_failed";
  for (const auto& producer : found.producers)
    if (const auto* run = workflow(producer.first).last_run();
        run && has_failed(run->summary.status))
      return "producer_failed";
  return counts.at("warned") != 0 ? "check_warned" : "ok";
}

std::optional<json::object> catalog_entries::json_of(const lineage_node& node, bool is_detailed) {
  if (node.is_signal() && !read_.from.shows_signal(node.name))
    return std::nullopt;
  auto found = node.is_signal() ? signal_links(node.name) : dataset_links_of(node);
  auto out = catalog_name_json(node);
  if (const auto* source = node.is_signal() ? lineage_.source(node.name) : nullptr)
    out["source_type"] = text(source->definition.type);
  else if (node.is_signal() && found.update_time == 0 && found.producers.empty()
           && found.consumers.empty() && !declaration(node.name))
    return std::nullopt;
  const std::size_t count = is_detailed ? catalog_workflows_max : 3;
  put_time(out, "update_time", found.update_time);
  out["producer_count"] = found.producers.size();
  out["producers"] = workflows_json(found.producers, count);
  out["consumer_count"] = found.consumers.size();
  out["consumers"] = workflows_json(found.consumers, count);
  json::array related;
  for (const auto& signal : found.signals)
    if (!node.is_signal() && related.size() < count)
      related.push_back(catalog_name_json({.name = signal}));
  for (const auto& dataset : found.datasets)
    if (node.is_signal() && related.size() < count)
      related.push_back(catalog_name_json(dataset.second));
  out["related"] = std::move(related);
  put_freshness(out, found);
  const auto checks = checks_of(found);
  put_checks(out, checks, count);
  put_failed_dates(out, found);
  out["status"] = text(status_of(out, found));
  out["incomplete"] = found.is_incomplete || (is_detailed && checks.size() > count);
  return out;
}

} // namespace tutti::engine::views::survey
