#include "runtime/engine/breakpoint/state.hpp"
#include "runtime/engine/views/survey/reader.hpp"

namespace tutti::engine::views::survey {

json_result find_breakpoints(const shard_reader& from, const query& request) {
  reader read{from};
  merged_scan scan{read};
  // Each shard has a copy of all breakpoints.
  scan.add(0, "B", request.cursor + '\1');
  json::array elements;
  std::string cursor;
  while (elements.size() < request.first) {
    const auto row = scan.next();
    if (!row)
      break;
    cursor = row->id();
    const auto state = read.matches(cursor, request.filter)
                         ? read.take(model::decode<breakpoints_state>(row->value))
                         : std::nullopt;
    if (!state)
      continue;
    for (const auto& one : state->all)
      elements.push_back(json::object{{"workflow_id", text(cursor)},
                                      {"step_id", text(one.step_id)},
                                      {"create_time", one.create_time},
                                      {"created_by", text(one.created_by.name)}});
  }
  const auto more = scan.more();
  // The last row may belong to a workflow that the caller cannot view.
  return read.finish(page_of(std::move(elements), more ? cursor : std::string{}, more));
}

} // namespace tutti::engine::views::survey
