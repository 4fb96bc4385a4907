#include "runtime/engine/views/search/workflow_groups.hpp"

#include "runtime/engine/views/survey/reader.hpp"
#include "runtime/model/environments/names.hpp"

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

} // namespace

json_result workflow_groups(const shard_reader& from, const std::string& environment) {
  reader read{from};
  merged_scan scan{read};
  const auto low = model::environment_prefix(environment);
  scan.add_all("W", low, low + '\x7f');
  std::map<std::string, workflow_group_counts> groups;
  while (const auto row = scan.next()) {
    const auto id = row->id();
    if (model::environment_of(id) != environment || !from.shows_workflow(id))
      continue;
    const auto state = read.take(model::decode<workflow_state>(row->value));
    const auto name = model::plain_name(id);
    if (state && state->latest_version != 0 && !state->trial)
      groups[std::string{name.substr(0, name.rfind('.') + 1)}].add(*state);
  }
  json::array elements;
  for (const auto& [prefix, counts] : groups)
    elements.push_back(json::object{{"prefix", text(prefix)},
                                    {"workflows", counts.workflows},
                                    {"failing", counts.failing},
                                    {"running", counts.running},
                                    {"paused", counts.paused}});
  return read.finish(json::object{{"incomplete", scan.more()}, {"elements", std::move(elements)}});
}

} // namespace tutti::engine::views::survey
