#include "runtime/engine/entities/step/loops/long_lists.hpp"

#include "runtime/model/ids.hpp"
#include "runtime/params/iterations.hpp"
#include "runtime/params/stored_list.hpp"

#include <algorithm>

// Keeps the long lists of a foreach out of the loop's spec, which is copied to every shard
// (decision 103). The spec has only a range of the same length in place of such a list. Each
// request to launch iterations carries the items of those iterations.
namespace tutti::engine {

std::vector<std::string> find_long_lists(const step_memory& memory) {
  std::vector<std::string> names;
  for (const auto& [name, list] : loop_lists_of(memory.params.get())) {
    const auto* numbers = list.as<model::int_seq>();
    const auto is_long = params::array_length(list) >= params::long_list_items_min
                         && (numbers == nullptr || !numbers->compact());
    if (params::may_be_stored_list(list) || is_long)
      names.push_back(name);
  }
  return names;
}

result<model::value_map> shared_loop_values(const step_memory& memory,
                                            const std::vector<std::string>& long_lists) {
  static const model::param_map none;
  const auto& attempt = memory.state;
  auto values = TUTTI_TRY(params::loop_values(
    memory.params ? *memory.params : none,
    model::step_identity(memory.id.step_id, attempt.attempt, attempt.step_uuid)));
  for (const auto& name : long_lists)
    if (const auto size = params::array_length(*values.find(name)))
      values.set(name, model::value{model::int_seq::range(0, 1, *size)});
  for (const auto& copy : attempt.list_copies)
    values.set(copy.name, model::value{model::int_seq::range(0, 1, copy.size)});
  return values;
}

result<run_iterations> request_with_items(const step_memory& memory, std::int64_t first,
                                          std::int64_t last, const surroundings& ctx) {
  constexpr std::size_t items_bytes_max = std::size_t{256} << 10U;
  run_iterations request;
  request.first = first;
  request.last = last;
  const auto& names = memory.state.loop->long_lists;
  if (names.empty())
    return request;
  auto axes = loop_axes(memory.params, memory.state.list_copies, memory.id, *ctx.rows);
  std::erase_if(axes, [&](const auto& axis) { return std::ranges::count(names, axis.name) == 0; });
  std::size_t bytes = 0;
  for (auto iteration = first; iteration <= last && bytes < items_bytes_max; ++iteration) {
    auto items = TUTTI_TRY(params_at(axes, iteration));
    for (const auto& item : items)
      if (const auto* text = item.second.as<std::string>())
        bytes += text->size();
    request.items.push_back(std::move(items));
    request.last = iteration;
  }
  return request;
}

} // namespace tutti::engine
