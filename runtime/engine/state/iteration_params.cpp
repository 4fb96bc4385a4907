#include "runtime/engine/state/iteration_params.hpp"

#include "runtime/model/access/param_origin.hpp"
#include "runtime/params/iterations.hpp"

namespace tutti::engine {

model::param_map iteration_params(const loop_spec& loop, const run_spec& run) {
  if (loop.template_outputs)
    return loop.params;
  auto index = run.instance_id - 1;
  auto own = loop.initiator.type == model::initiator_type::while_
               ? params::while_iteration_params(run.loop_values, index, run.create_time)
               : params::iteration_params(loop.loop_values, index, loop.create_time,
                                          run.loop_items);
  auto all = loop.params;
  for (auto& [name, x] : own) {
    x.origin = origin_in_iteration(loop, name, *x.evaluated_result);
    all.set(name, std::move(x));
  }
  return all;
}

model::param_origin origin_in_iteration(const loop_spec& loop, const std::string& name,
                                        const model::value& content) {
  const auto* known = loop.value_origins.find(name);
  model::param_origin out = known ? *known : model::param_origin{0};
  // The steps of a while loop report the values of its next iteration.
  if (loop.initiator.type == model::initiator_type::while_)
    out |= model::origin::by_content(content, loop.params);
  return out;
}

} // namespace tutti::engine
