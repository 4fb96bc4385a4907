#include "runtime/engine/views/survey/data_lineage.hpp"

#include "runtime/model/environments/names.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace tutti::engine::views::survey {

namespace {

data_edge step_edge(const std::string& workflow_id, const dataset_link& link) {
  const lineage_node workflow{.kind = node_kind::workflow, .name = workflow_id};
  const lineage_node dataset{.kind = node_kind::dataset,
                             .name = link.dataset.name,
                             .name_space = link.dataset.name_space};
  return {.from = link.writes ? workflow : dataset,
          .to = link.writes ? dataset : workflow,
          .kind = link.writes ? "writes" : "reads",
          .step_id = link.step_id,
          .time = link.time};
}

data_edge watch_edge(const source_view& source) {
  return {.from = {.kind = node_kind::dataset,
                   .name = source.status.dataset_name,
                   .name_space = source.status.dataset_namespace},
          .to = {.kind = node_kind::source, .name = source.definition.signal},
          .kind = "watches"};
}

/// A source that watches a directory also watches the files in it.
bool watches_file(const source_view& source, const model::dataset& file) {
  const auto& status = source.status;
  return !status.dataset_name.empty() && status.dataset_namespace == file.name_space
         && file.name.starts_with(status.dataset_name + "/");
}

data_edge file_watch_edge(const source_view& source, const model::dataset& file) {
  auto edge = watch_edge(source);
  edge.from.name = file.name;
  return edge;
}

const lineage_node& dataset_end(const data_edge& edge) {
  return edge.from.kind == node_kind::dataset ? edge.from : edge.to;
}

} // namespace

std::string_view to_string(node_kind kind) {
  constexpr std::string_view names[] = {"signal", "workflow", "dataset", "source"};
  return names[static_cast<std::size_t>(kind)];
}

std::string lineage_node::id() const {
  return fmt::format("{}:{}{}{}", to_string(kind), name_space, name_space.empty() ? "" : "/", name);
}

const dataset_links& data_lineage::links_of(const std::string& workflow_id) {
  const auto [entry, is_new] = links_.try_emplace(workflow_id);
  if (is_new && read_.entry(workflow_id))
    entry->second
      = read_.take(read_dataset_links(workflow_id, read_.from.of(workflow_entity(workflow_id))))
          .value_or(dataset_links{});
  return entry->second;
}

const std::vector<source_view>& data_lineage::sources() {
  if (sources_)
    return *sources_;
  sources_ = read_.take(all_sources(read_.from)).value_or(std::vector<source_view>{});
  // A dataset would connect the graph of an environment with that of production.
  for (auto& source : *sources_)
    if (!model::environment_of(source.definition.signal).empty())
      source.status.dataset_name.clear();
  return *sources_;
}

const source_view* data_lineage::source(const std::string& signal) {
  for (const auto& candidate : sources())
    if (candidate.definition.signal == signal)
      return &candidate;
  return nullptr;
}

std::vector<data_edge> data_lineage::edges_by_dataset_name(const std::string& name) {
  constexpr std::size_t found_max = 1000;
  std::vector<data_edge> edges;
  merged_scan scan{read_};
  scan.add_all(rows::facet_prefix(facet::dataset, name));
  for (auto row = scan.next(); row && edges.size() < found_max; row = scan.next())
    for (const auto& link : links_of(row->id()).links)
      if (link.dataset.name == name)
        edges.push_back(step_edge(row->id(), link));
  incomplete_ = incomplete_ || scan.more() || edges.size() >= found_max;
  for (const auto& watcher : sources())
    if (!name.empty() && watcher.status.dataset_name == name)
      edges.push_back(watch_edge(watcher));
  return edges;
}

void data_lineage::add_watched_files(const source_view& source, std::vector<data_edge>& edges) {
  auto prefix = rows::facet_prefix(facet::dataset, source.status.dataset_name);
  prefix.back() = '/';
  merged_scan scan{read_};
  scan.add_all(prefix);
  std::set<std::string> workflow_ids;
  // The rest of the file's name precedes the workflow.
  while (const auto row = scan.next())
    workflow_ids.emplace(row->suffix().data() + row->id().size() + 1);
  for (const auto& id : workflow_ids)
    for (const auto& link : links_of(id).links)
      if (link.writes && watches_file(source, link.dataset))
        edges.push_back(file_watch_edge(source, link.dataset));
}

std::vector<data_edge> data_lineage::edges_of(const lineage_node& node) {
  std::vector<data_edge> edges;
  if (node.kind == node_kind::workflow) {
    for (const auto& link : links_of(node.name).links)
      edges.push_back(step_edge(node.name, link));
  } else if (node.kind == node_kind::dataset) {
    edges = edges_by_dataset_name(node.name);
    std::erase_if(edges, [&](const auto& edge) {
      return dataset_end(edge).name_space != node.name_space;
    });
    const model::dataset file{.name_space = node.name_space, .name = node.name};
    for (const auto& watcher : sources())
      if (watches_file(watcher, file))
        edges.push_back(file_watch_edge(watcher, file));
  } else if (const auto* watcher = source(node.name)) {
    edges.push_back({.from = {.kind = node_kind::source, .name = node.name},
                     .to = {.kind = node_kind::signal, .name = node.name},
                     .kind = "announces"});
    if (node.kind == node_kind::source && !watcher->status.dataset_name.empty()) {
      edges.push_back(watch_edge(*watcher));
      add_watched_files(*watcher, edges);
    }
  }
  return edges;
}

std::vector<lineage_node> data_lineage::find_datasets(const std::string& name) {
  constexpr auto namespace_slashes_max = 20;
  std::map<std::string, lineage_node> found;
  // Both the namespace and the name can contain slashes.
  std::size_t start = 0;
  for (auto attempt = 0; attempt <= namespace_slashes_max; ++attempt) {
    for (const auto& edge : edges_by_dataset_name(name.substr(start)))
      if (const auto& dataset = dataset_end(edge);
          start == 0 || dataset.name_space == name.substr(0, start - 1))
        found.emplace(dataset.id(), dataset);
    start = name.find('/', start) + 1;
    if (start == 0)
      break;
  }
  std::vector<lineage_node> datasets;
  datasets.reserve(found.size());
  for (const auto& entry : found)
    datasets.push_back(entry.second);
  return datasets;
}

json::object data_lineage::describe(const lineage_node& node) {
  json::object out{{"name", text(node.name)}};
  if (node.kind == node_kind::dataset) {
    out["namespace"] = text(node.name_space);
  } else if (const auto* watcher = source(node.name)) {
    out["type"] = text(watcher->definition.type);
    out["owner"] = text(watcher->definition.owner);
  }
  return out;
}

} // namespace tutti::engine::views::survey
