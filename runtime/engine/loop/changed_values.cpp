#include "runtime/engine/loop/changed_values.hpp"

#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/params/iterations.hpp"

#include <algorithm>

namespace tutti::engine {

namespace {

result<model::value_map> earlier_loop_values(entity_id step, const step_state& attempt,
                                             const row_reader& reader) {
  for (; step.run_id > 0; --step.run_id) {
    auto state = read_row<step_state>(reader, rows::step(step, attempt.attempt));
    if (!state)
      return state.error();
    if (*state && (*state)->step_uuid == attempt.step_uuid)
      break;
  }
  auto own = read_row<model::param_map>(reader, rows::step_params(step, attempt.attempt));
  if (!own)
    return own.error();
  return params::loop_values(own->value_or(model::param_map{}), step.step_id);
}

} // namespace

bool same_loop_values(const model::value_map& a, const model::value_map& b,
                      std::int64_t iteration) {
  return params::iteration_params(a, iteration - 1, 0)
         == params::iteration_params(b, iteration - 1, 0);
}

status forget_changed_iterations(const step_memory& mem, const model::value_map& values,
                                 step_state& before, const row_reader& reader) {
  const auto old = earlier_loop_values(mem.id, before, reader);
  if (!old)
    return old.error();
  if (*old == values)
    return unit{};
  const auto total = params::iteration_count(values);
  if (!total)
    return total.error();
  for (auto* ended : {&before.loop->succeeded, &before.loop->with_errors}) {
    interval_set kept;
    for (const auto& [first, last] : ended->intervals())
      for (auto i = first; i <= std::min(last, *total); ++i)
        if (same_loop_values(*old, values, i))
          kept.add(i);
    *ended = std::move(kept);
  }
  return unit{};
}

} // namespace tutti::engine
