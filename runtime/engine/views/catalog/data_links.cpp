#include "runtime/engine/views/catalog/data_links.hpp"

#include "runtime/model/environments/names.hpp"
#include "runtime/model/signals/table_names.hpp"

#include <algorithm>

namespace tutti::engine::views::survey {

std::vector<std::string> data_links::workflows_of(facet kind, const std::string& name,
                                                  bool& is_incomplete) {
  std::vector<std::string> ids;
  merged_scan scan{read};
  scan.add_all(rows::facet_prefix(kind, name));
  reads += read.from.shards;
  for (auto row = scan.next(); row && ids.size() < catalog_workflows_max;
       row = scan.next(), ++reads)
    if (const auto* entry = read.entry(row->id()); entry && !entry->trial)
      ids.push_back(row->id());
  is_incomplete = is_incomplete || scan.more() || ids.size() == catalog_workflows_max;
  return ids;
}

void data_links::add_uses(const std::string& signal, linked_data& found) {
  auto ids = workflows_of(facet::signal, signal, found.is_incomplete);
  // Many consumers must not hide the producers.
  if (found.is_incomplete)
    std::ranges::move(workflows_of(facet::producer, signal, found.is_incomplete),
                      std::back_inserter(ids));
  for (const auto& id : ids)
    for (const auto& used : read.uses(id)) {
      if (used.kind != use_kind::signal || used.name != signal)
        continue;
      const auto announces = used.role == use_role::announces;
      (announces ? found.producers : found.consumers)[id].insert(used.step_id);
      if (announces)
        found.checkers[{.signal = signal}][id].insert(used.step_id);
    }
}

void data_links::add_write(const std::string& workflow_id, const dataset_link& link,
                           linked_data& found) {
  found.update_time = std::max(found.update_time, link.time);
  if (const auto& inputs = link.dataset.inputs)
    found.inputs.insert(inputs->begin(), inputs->end());
  for (const auto& used : read.uses(workflow_id))
    if (used.role == use_role::announces && used.step_id == link.step_id)
      found.signals.insert(used.name);
}

void data_links::add_links(const model::dataset& dataset, linked_data& found) {
  // What a writer says replaces what a reader says.
  const auto take = [](std::string& known, const std::string& next, bool writes) {
    if (!next.empty() && (known.empty() || writes))
      known = next;
  };
  for (const auto& id : workflows_of(facet::dataset, dataset.name, found.is_incomplete))
    for (const auto& link : read.datasets(id, dataset.name)) {
      if (link.dataset.id() != dataset)
        continue;
      (link.writes ? found.producers : found.consumers)[id].insert(link.step_id);
      take(found.table, link.dataset.table, link.writes);
      take(found.description, link.dataset.description, link.writes);
      if (link.dataset.is_checked)
        found.checkers[subject_of(link.dataset)][id].insert(link.step_id);
      if (link.writes)
        add_write(id, link, found);
    }
}

linked_data data_links::of_dataset(const model::dataset& dataset) {
  linked_data found{.datasets = {dataset}};
  add_links(dataset, found);
  if (!found.table.empty() && read.from.shows_signal(found.table)) {
    add_uses(found.table, found);
    if (!found.producers.empty())
      found.signals.insert(found.table);
  }
  return found;
}

linked_data data_links::of_signal(const std::string& name) {
  linked_data found{.signals = {name}};
  add_uses(name, found);
  auto announcers = found.producers;
  if (model::is_table_signal(name))
    for (const auto& id : workflows_of(facet::table, name, found.is_incomplete))
      announcers.try_emplace(id);
  for (const auto& [id, steps] : announcers)
    for (const auto& link : read.datasets(id)) {
      if (link.dataset.table != name
          && (!steps.contains(link.step_id)
              || (model::is_table_signal(name) && !link.dataset.table.empty())))
        continue;
      if (link.dataset.is_checked)
        found.checkers[subject_of(link.dataset)][id].insert(link.step_id);
      if (link.writes)
        found.producers[id].insert(link.step_id);
      if (link.writes && found.datasets.size() < catalog_workflows_max)
        found.datasets.insert(link.dataset.id());
    }
  found.is_incomplete = found.is_incomplete || found.datasets.size() == catalog_workflows_max;
  // A dataset would lead from an environment to production.
  if (!model::environment_of(name).empty())
    found.datasets.clear();
  linked_data written{.checkers = std::move(found.checkers)};
  for (const auto& dataset : found.datasets)
    add_links(dataset, written);
  found.checkers = std::move(written.checkers);
  return found;
}

} // namespace tutti::engine::views::survey
