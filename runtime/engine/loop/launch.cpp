#include "runtime/engine/loop/processor.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/run/build.hpp"
#include "runtime/engine/run/restart_path.hpp"

namespace tutti::engine {

status loop_processor::on(const run_iterations& x) {
  if (!mem_.loop && x.spec) {
    auto body = compile(x.spec->body);
    if (!body)
      return body.error();
    mem_.loop = std::make_shared<const compiled_loop>(compiled_loop{*x.spec, std::move(*body)});
  }
  if (auto ok = load_spec(); !ok)
    return ok;
  if (x.spec)
    write_row(rows::loop(mem_.id.workflow_id, mem_.id.run_id), *x.spec);
  for (auto i = x.first; i <= x.last; ++i)
    if (auto ok = launch(mem_.loop, i, x.values); !ok)
      return ok;
  out_.at_rest = mem_.state.launched == mem_.state.ended && !mem_.state.reporting;
  return unit{};
}

/// One that has ended runs again, in a run of its own number, and is counted again.
status loop_processor::on(const run_iteration_again& x) {
  auto body = compile(x.spec.body);
  if (!body)
    return body.error();
  auto loop = std::make_shared<const compiled_loop>(compiled_loop{x.spec, std::move(*body)});
  write_row(rows::loop(mem_.id.workflow_id, x.spec.inline_run), x.spec);
  auto before = mem_.state;
  auto bit = 1ULL << ((x.iteration - 1) % chunk_size);
  mem_.state.launched &= ~bit;
  mem_.state.ended &= ~bit;
  std::erase_if(mem_.state.again, [&](auto& y) { return y.iteration == x.iteration; });
  mem_.state.again.push_back({x.iteration, x.spec.inline_run});
  auto ok = launch(loop, x.iteration, {});
  if (ok || ok.error().code != ec::unavailable)
    return ok;
  // The end of its last run is still on its way to the rows.
  mem_.state = std::move(before);
  changed_ = false;
  out_ = {};
  return postpone();
}

status loop_processor::launch(const loop_ptr& loop, std::int64_t iteration,
                              const model::value_map& values) {
  auto bit = 1ULL << ((iteration - 1) % chunk_size);
  auto run = loop->spec.inline_run;
  if ((mem_.state.launched & bit) != 0)
    return unit{};
  create_run order;
  order.spec.loop_values = values;
  auto complete = false;
  if (iteration <= loop->spec.ancestor_iterations) {
    auto before = restart_of_iteration(loop, iteration, run, *ctx_.rows);
    if (!before)
      return before.error();
    if (*before) {
      complete = (*before)->complete;
      take_over(order.spec, loop->spec, iteration, std::move(**before));
    }
  }
  mem_.state.launched |= bit;
  changed_ = true;
  order.launch = true;
  order.loop = loop;
  order.spec.workflow_id = mem_.id.workflow_id;
  order.spec.instance_id = iteration;
  order.spec.run_id = run;
  order.spec.uuid = ctx_.make_uuid();
  order.spec.create_time = ctx_.now;
  order.spec.iteration = true;
  if (complete)
    order.ended_as = model::run_status::succeeded;
  else if (mem_.state.ending)
    order.ended_as = model::run_status::stopped;
  else if (auto ok = set_params(order.spec, loop); !ok) {
    order.ended_as = model::run_status::failed;
    order.note = "The parameters of the restart cannot be used: " + ok.error().message;
  }
  auto ended_as = order.ended_as;
  if (ended_as && !complete)
    mem_.state.unreported.values = order.spec.loop_values;
  send(instance_entity(mem_.id.workflow_id, iteration, run), std::move(order));
  if (ended_as)
    count(iteration, *ended_as, {});
  return unit{};
}

/// Gives the new run what earlier runs of the iteration have left.
void loop_processor::take_over(run_spec& spec, const loop_spec& loop, std::int64_t iteration,
                               iteration_restart before) {
  if (auto* restart = restart_for(loop, iteration)) {
    spec.restart = *restart;
    spec.policy = before.policy;
    spec.baseline_status = before.status;
  }
  mem_.state.unreported.leaves.subtract(before.taken_back);
  // The loop of a while may have the values of another iteration by now.
  if (spec.restart || before.policy != model::run_policy::restart_from_beginning)
    for (auto& [name, value] : before.loop_values)
      spec.loop_values.set(name, std::move(value));
  if (before.policy == model::run_policy::restart_from_beginning)
    return;
  spec.partial = true;
  spec.start_steps = std::move(before.start_steps);
  spec.carried = std::move(before.carried);
}

/// An iteration that is restarted with parameters has those of its own.
status loop_processor::set_params(run_spec& spec, const loop_ptr& loop) const {
  if (!spec.restart || !is_target(*spec.restart) || !spec.restart->restart_params)
    return unit{};
  auto params = restarted_params(run_context{spec, loop->body, loop}, *spec.restart->restart_params,
                                 ctx_);
  if (!params)
    return params.error();
  spec.params = std::move(*params);
  return unit{};
}

} // namespace tutti::engine
