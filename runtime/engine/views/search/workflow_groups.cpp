#include "runtime/engine/views/search/workflow_groups.hpp"

#include "runtime/engine/views/lists/name_pages.hpp"
#include "runtime/model/environments/names.hpp"

#include <algorithm>
#include <functional>
#include <map>

namespace tutti::engine::views::survey {

namespace {

struct workflow_group_counts {
  std::int64_t workflows = 0;
  std::int64_t failing = 0;
  std::int64_t running = 0;
  std::int64_t paused = 0;

  void add(const workflow_state& state) {
    ++workflows;
    failing += has_failed(state.last_status) ? 1 : 0;
    running += state.active_count > 0 ? 1 : 0;
    paused += state.paused ? 1 : 0;
  }
};

using workflow_state_visitor = std::function<void(const workflow_state&)>;

workflow_page visit_all_workflows(reader& read, const query& request,
                                  const workflow_state_visitor& visit) {
  merged_scan scan{read};
  scan.add_workflows("W", request.filter, after_name(request.cursor));
  const auto end = page_by_name(read, scan, [&](const merged_scan::item& row) {
    if (!read.from.shows_workflow(row.id()))
      return page_step::skipped;
    if (const auto state = read.take(model::decode<workflow_state>(row.value)))
      visit(*state);
    return page_step::listed;
  });
  return {.found = {}, .cursor = end.cursor, .more = end.more};
}

workflow_page visit_workflows_by_status(reader& read, query request,
                                        const workflow_state_visitor& visit) {
  request.first = 1000;
  auto page = read.take(match_workflows(read.from, request)).value_or(workflow_page{});
  for (const auto& found : page.found)
    if (const auto state = read.workflow(found.id))
      visit(*state);
  return page;
}

} // namespace

json_result workflow_groups(const shard_reader& from, const query& request) {
  reader read{from};
  std::map<std::string, workflow_group_counts> groups;
  const auto add = [&](const workflow_state& state) {
    const auto name = model::plain_name(state.workflow_id);
    if (state.latest_version != 0 && !state.trial
        && model::environment_of(state.workflow_id) == request.filter.environment)
      groups[std::string{name.substr(0, name.rfind('.') + 1)}].add(state);
  };
  const auto page = request.statuses.empty() && !request.inactive
                      ? visit_all_workflows(read, request, add)
                      : visit_workflows_by_status(read, request, add);
  json::array elements;
  for (const auto& [prefix, counts] : groups)
    elements.push_back(json::object{{"prefix", text(prefix)},
                                    {"workflows", counts.workflows},
                                    {"failing", counts.failing},
                                    {"running", counts.running},
                                    {"paused", counts.paused}});
  return read.finish(page_of(std::move(elements), page.more ? page.cursor : "", page.more));
}

} // namespace tutti::engine::views::survey
