#include "runtime/engine/index/datasets.hpp"

#include "runtime/engine/rows/read_row.hpp"

#include <algorithm>
#include <set>

namespace tutti::engine {

namespace {

constexpr std::size_t dataset_links_max = 500;

std::string dataset_links_key(const std::string& workflow_id) {
  return rows::facet_of(facet::dataset_links, {}, workflow_id);
}

std::set<std::string> dataset_facets(const std::string& workflow_id, const dataset_links& all) {
  std::set<std::string> keys;
  for (const auto& link : all.links)
    keys.insert(rows::facet_of(facet::dataset, link.dataset.name, workflow_id));
  return keys;
}

void write_dataset_links(const std::string& workflow_id, const dataset_links& before,
                         const dataset_links& after, std::vector<row_change>& out) {
  auto obsolete = dataset_facets(workflow_id, before);
  for (const auto& key : dataset_facets(workflow_id, after))
    if (obsolete.erase(key) == 0)
      out.push_back({key, std::string{}});
  for (const auto& key : obsolete)
    out.push_back({key, std::nullopt});
  out.push_back({dataset_links_key(workflow_id),
                 after.links.empty() ? std::nullopt : std::optional{model::encode(after)}});
}

/// False if the link is known, or there is no capacity for it.
bool add_dataset_link(dataset_links& all, dataset_link link) {
  const auto is_same = [&](const dataset_link& other) {
    return other.writes == link.writes && other.step_id == link.step_id
           && other.dataset == link.dataset;
  };
  if (all.links.size() >= dataset_links_max || std::ranges::any_of(all.links, is_same))
    return false;
  all.links.push_back(std::move(link));
  return true;
}

// NOLINTNEXTLINE(misc-no-recursion): the depth of a definition is limited
void collect_step_ids(const std::vector<model::step>& steps, std::set<std::string>& ids) {
  for (const auto& step : steps) {
    ids.insert(step.id);
    if (step.steps)
      collect_step_ids(*step.steps, ids);
  }
}

} // namespace

result<dataset_links> read_dataset_links(const std::string& workflow_id, const row_reader& reader) {
  auto row = read_row<dataset_links>(reader, dataset_links_key(workflow_id));
  if (!row)
    return row.error();
  return std::move(*row).value_or(dataset_links{});
}

status index_datasets(const std::string& workflow_id, const datasets_used& report, time_ms now,
                      const row_reader& reader, std::vector<row_change>& out) {
  const auto before = read_dataset_links(workflow_id, reader);
  if (!before)
    return before.error();
  auto after = *before;
  const auto is_replaced = [&](const dataset_link& link) {
    return link.step_id == report.step_id && link.instance_id != report.instance_id;
  };
  auto changed = std::erase_if(after.links, is_replaced) > 0;
  for (const auto writes : {true, false})
    for (const auto& dataset : writes ? report.outputs : report.inputs)
      changed |= add_dataset_link(after, {.dataset = dataset,
                                          .step_id = report.step_id,
                                          .writes = writes,
                                          .instance_id = report.instance_id,
                                          .time = now});
  if (changed)
    write_dataset_links(workflow_id, *before, after, out);
  return unit{};
}

status prune_datasets(const std::string& workflow_id, const model::workflow* definition,
                      const row_reader& reader, std::vector<row_change>& out) {
  const auto before = read_dataset_links(workflow_id, reader);
  if (!before)
    return before.error();
  std::set<std::string> step_ids;
  if (definition && !before->links.empty())
    collect_step_ids(definition->steps, step_ids);
  auto after = *before;
  if (std::erase_if(after.links, [&](const auto& link) { return !step_ids.contains(link.step_id); })
      > 0)
    write_dataset_links(workflow_id, *before, after, out);
  return unit{};
}

} // namespace tutti::engine
