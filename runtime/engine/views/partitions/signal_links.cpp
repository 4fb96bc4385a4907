#include "runtime/engine/views/partitions/signal_links.hpp"

#include "runtime/engine/views/catalog/unwritten_tables.hpp"
#include "runtime/model/signals/table_names.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace tutti::engine::views::survey {

namespace {

/// Reruns follow only literal names: another run of the workflow may compute another one.
std::vector<std::string> literal_names(const std::vector<use>& uses,
                                       std::initializer_list<use_role> roles) {
  std::vector<std::string> names;
  std::set<std::string_view> seen;
  for (const auto& used : uses)
    if (!used.is_computed() && std::ranges::count(roles, used.role) > 0
        && seen.insert(used.name).second)
      names.push_back(used.name);
  return names;
}

} // namespace

std::vector<std::string> link_walker::signals(const std::string& workflow_id, bool are_outputs) {
  const auto& uses = read_.uses(workflow_id);
  auto names = are_outputs ? literal_names(uses, {use_role::announces})
                           : literal_names(uses, {use_role::triggers, use_role::awaited});
  if (are_outputs)
    for (const auto& link : read_.datasets(workflow_id))
      if (link.writes && !link.dataset.table.empty())
        names.push_back(link.dataset.table);
  std::erase_if(names, [this](const auto& name) { return !read_.from.shows_signal(name); });
  return names;
}

std::vector<std::string> link_walker::workflows(const std::string& signal, bool are_producers) {
  std::vector<std::string> ids;
  merged_scan scan{read_};
  if (are_producers)
    scan.add_producers(signal);
  else
    scan.add_workflows(rows::use_prefix(use_kind::signal, signal));
  if (are_producers && model::is_table_signal(signal))
    scan.add_workflows(rows::facet_prefix(facet::table, signal));
  for (auto row = scan.next(); row && ids.size() < linked_workflows_max; row = scan.next())
    if (std::ranges::count(signals(row->id(), are_producers), signal) > 0
        && !read_.entry(row->id())->trial && (ids.empty() || ids.back() != row->id()))
      ids.push_back(row->id());
  incomplete_ = incomplete_ || scan.more() || ids.size() == linked_workflows_max;
  return ids;
}

void link_walker::add_workflows(const std::vector<std::string>& more,
                                std::vector<std::string>& ids) {
  for (const auto& id : more) {
    if (std::ranges::count(ids, id) > 0)
      continue;
    incomplete_ = incomplete_ || ids.size() >= linked_workflows_max;
    if (ids.size() < linked_workflows_max)
      ids.push_back(id);
  }
}

const std::vector<std::string>& link_walker::consumers_of_signal(const std::string& signal) {
  const auto [entry, is_new] = consumers_.try_emplace(signal);
  auto& ids = entry->second;
  if (!is_new)
    return ids;
  ids = workflows(signal, false);
  std::vector<std::string> waiting;
  for (const auto& id : ids)
    if (std::ranges::count(literal_names(read_.uses(id), {use_role::awaited}), signal) > 0)
      add_workflows({id}, waiting);
  for (std::size_t i = 0; i < waiting.size(); ++i) {
    merged_scan callers{read_};
    callers.add_workflows(rows::use_prefix(use_kind::workflow, waiting[i]));
    while (const auto row = callers.next())
      if (std::ranges::count(called_by(row->id()), waiting[i]) > 0)
        add_workflows({row->id()}, waiting);
  }
  add_workflows(waiting, ids);
  return ids;
}

std::vector<std::string> link_walker::called_by(const std::string& workflow_id) {
  return literal_names(read_.uses(workflow_id), {use_role::calls});
}

std::vector<std::string> link_walker::announced_signals(const std::string& workflow_id) {
  std::vector<std::string> names;
  std::vector<std::string> producers{workflow_id};
  for (std::size_t i = 0; i < producers.size(); ++i) {
    for (auto& signal : signals(producers[i], true))
      names.push_back(std::move(signal));
    add_workflows(called_by(producers[i]), producers);
  }
  return names;
}

std::vector<std::string> link_walker::consumers_of(const std::string& workflow_id) {
  std::vector<std::string> consumers;
  for (const auto& signal : announced_signals(workflow_id))
    add_workflows(consumers_of_signal(signal), consumers);
  return consumers;
}

result<std::vector<std::string>> link_walker::focused(const std::string& focus, bool downstream,
                                                      event_finder& events) {
  const auto name = focus.substr(focus.find(':') + 1);
  std::vector<std::string> ids;
  if (focus.starts_with("workflow:")) {
    if (!read_.entry(name) && !read_.failed())
      return no_workflow(name);
    ids.push_back(name);
  } else {
    ids = workflows(name, true);
    const auto latest = events.latest(name);
    // A loader whose runs have all failed has reported no table.
    if (!latest && ids.empty() && model::is_table_signal(name))
      add_workflows(possible_writers(read_, name, incomplete_), ids);
    if (!latest && ids.empty() && consumers_of_signal(name).empty() && !read_.failed())
      return error{ec::not_found, fmt::format("no signal is named [{}]", name)};
    // Definitions do not name the signals that a step chooses at run time.
    if (latest && latest->producer && read_.entry(latest->producer->workflow_id))
      add_workflows({latest->producer->workflow_id}, ids);
    if (downstream)
      add_workflows(consumers_of_signal(name), ids);
  }
  for (std::size_t i = 0; downstream && i < ids.size(); ++i)
    add_workflows(consumers_of(std::string{ids[i]}), ids);
  return ids;
}

} // namespace tutti::engine::views::survey
