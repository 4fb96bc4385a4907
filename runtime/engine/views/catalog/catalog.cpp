#include "runtime/engine/views/catalog/catalog.hpp"

#include "runtime/base/text.hpp"
#include "runtime/engine/signal/declarations.hpp"
#include "runtime/engine/signal/rows.hpp"
#include "runtime/engine/views/catalog/entries.hpp"
#include "runtime/model/environments/names.hpp"

namespace tutti::engine::views::survey {

namespace {

constexpr std::size_t catalog_page_reads_max = 10'000;

/// The prefix of all keys that differ from this one in their last string, which is empty.
std::string without_empty_name(std::string key) {
  key.pop_back();
  return key;
}

json::array catalog_elements(catalog_entries& entries, const std::string& name,
                             const catalog_query& query) {
  json::array elements;
  // Production lists its tables as datasets.
  if (!query.lists_datasets && model::environment_of(name).empty()
      && !entries.is_used_as_signal(name))
    return elements;
  for (const auto& node : query.lists_datasets ? entries.datasets_named(name)
                                               : std::vector{lineage_node{.name = name}})
    if (auto entry = entries.json_of(node, false);
        entry && (!query.problems_only || entry->at("status") != "ok"))
      elements.push_back(std::move(*entry));
  return elements;
}

} // namespace

json_result data_catalog(const shard_reader& from, const catalog_query& query) {
  reader read{from};
  catalog_entries entries{read, query.now};
  merged_scan scan{read};
  const auto after = query.cursor + '\1';
  scan.add_all(without_empty_name(
                 rows::facet_prefix(query.lists_datasets ? facet::dataset : facet::signal)),
               after);
  if (!query.lists_datasets) {
    scan.add_all(without_empty_name(rows::signal({})), after);
    scan.add_all(without_empty_name(rows::signal_declaration({})), after);
  }
  json::array elements;
  std::string visited;
  std::string listed;
  // The cursor names something that the caller cannot view only if the list could not advance
  // otherwise.
  const auto page = [&](bool more) {
    const auto& cursor = more && listed.empty() ? visited : listed;
    return read.finish(page_of(std::move(elements), cursor, more));
  };
  while (const auto row = scan.next()) {
    scan.skip_id(*row);
    const auto name = row->id();
    if (name != visited && lower(name).find(lower(query.part)) != std::string::npos) {
      if (elements.size() >= query.first || entries.reads() > catalog_page_reads_max)
        return page(true);
      for (auto& element : catalog_elements(entries, name, query)) {
        elements.push_back(std::move(element));
        listed = name;
      }
    }
    visited = name;
  }
  return page(scan.more());
}

json_result data_catalog_entry(const shard_reader& from, const std::string& focus, time_ms now) {
  reader read{from};
  catalog_entries entries{read, now};
  const auto name = focus.substr(focus.find(':') + 1);
  const auto nodes = focus.starts_with("dataset:") ? data_lineage{read}.find_datasets(name)
                                                   : std::vector{lineage_node{.name = name}};
  const auto is_short_name = nodes.size() == 1 && !nodes.front().is_signal();
  for (const auto& node : nodes)
    if (auto entry = is_short_name || node.id() == focus ? entries.json_of(node, true)
                                                         : std::nullopt)
      return read.finish(std::move(*entry));
  if (read.failed())
    return read.finish(json::object{});
  return error{ec::not_found, "the catalog has no entry [" + focus + "]"};
}

} // namespace tutti::engine::views::survey
