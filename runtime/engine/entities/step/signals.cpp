#include "runtime/engine/entities/signal/event_text.hpp"
#include "runtime/engine/entities/step/announcements.hpp"
#include "runtime/engine/entities/step/key_reports.hpp"
#include "runtime/engine/entities/step/processor.hpp"
#include "runtime/engine/entities/step/questions.hpp"
#include "runtime/engine/entities/step/signal_params.hpp"
#include "runtime/engine/entities/step/use_reports.hpp"
#include "runtime/engine/rules/params/supplied_params.hpp"
#include "runtime/model/access/param_origin.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/signals/signal_flaws.hpp"

#include <algorithm>

namespace tutti::engine {

using model::step_status;

// The signals that a step announces (spec 06 §5).

namespace {

/// The entries of a MAP that a job reports, which may be no more than a literal.
model::value_map entries_of(const model::param& x) {
  if (auto* all = x.evaluated_result ? x.evaluated_result->as<model::value_map>() : nullptr)
    return *all;
  model::value_map out;
  if (auto* all = x.literal ? x.literal->as<model::param_map>() : nullptr)
    for (auto& [name, entry] : *all)
      if (entry.literal)
        out.set(name, *entry.literal);
  return out;
}

/// Of a job: what is no text and no whole number belongs to the payload.
model::signal_output dynamic_output(const model::param& x, const step_memory& mem) {
  auto all = entries_of(x);
  model::signal_output out;
  out.name = model::name_used_by(mem.run->defining_workflow(), signal_params::text_of(all, signal_params::name_key));
  for (auto& [name, value] : all) {
    if (name == signal_params::name_key)
      continue;
    if (auto found = signal_params::signal_value_of(value)) {
      found->origin
        = model::origin::passed_on(origin_of_reported(value, *mem.run, mem.params.get()), value);
      if (!out.params)
        out.params.emplace();
      out.params->set(name, std::move(*found));
    } else {
      if (!out.payload)
        out.payload.emplace();
      out.payload->set(name, {model::json_text(value)});
    }
  }
  return out;
}

void report_duplicates(outcome& out, const step_memory& mem, duplicate_outputs found) {
  const auto run = reporting_run(mem);
  send(out, workflow_entity(run.workflow_id),
       signals_dropped{.message = std::move(found.message),
                       .count = found.count,
                       .instance_id = run.instance_id,
                       .run_id = run.run_id,
                       .step_id = mem.id.step_id});
}

} // namespace

result<model::signal_output>
step_processor::evaluate_output(const model::signal_output_definition& x) {
  model::param_map entries;
  for (auto* part : {&x.payload, &x.params})
    if (*part)
      for (auto& [name, param] : **part)
        entries.set(name, param);
  entries.set(std::string{signal_params::name_key}, signal_params::literal(x.name));
  step_functions host{mem_, ctx_, false};
  auto in = scope();
  in.host = &host;
  params::origin_trace trace;
  in.trace = &trace;
  auto values = evaluate_entries("signal_outputs", entries, in, mem_.params.get());
  broken_ = host.broken();
  if (!values)
    return values.error();
  model::signal_output out;
  out.name = model::name_used_by(mem_.run->defining_workflow(), signal_params::text_of(*values, signal_params::name_key));
  for (auto& [name, value] : *values) {
    if (name == signal_params::name_key)
      continue;
    if (!x.params || !x.params->contains(name)) {
      if (!out.payload)
        out.payload.emplace();
      out.payload->set(name, {model::json_text(value)});
      continue;
    }
    auto found = signal_params::signal_value_of(value);
    if (!found)
      return signal_params::wrong_type(out.name, name);
    found->origin = model::origin::passed_on(trace.entries[name], value);
    if (!out.params)
      out.params.emplace();
    out.params->set(name, std::move(*found));
  }
  return out;
}

result<std::vector<model::signal_output>> step_processor::all_outputs() {
  std::vector<model::signal_output> out;
  auto add = [&](result<model::signal_output> x) -> status {
    if (!x)
      return x.error();
    model::signal_instance as_sent;
    as_sent.name = x->name;
    as_sent.params = x->params;
    if (auto flaw = model::instance_flaw(as_sent))
      return error{ec::bad_request, "signal output [" + x->name + "]: " + *flaw};
    out.push_back(std::move(*x));
    return unit{};
  };
  if (auto& all = mem_.definition().signal_outputs)
    for (auto& x : *all)
      if (auto ok = add(evaluate_output(x)); !ok)
        return ok.error();
  for (auto& x : dynamic_outputs_) {
    if (auto ok = add(dynamic_output(x, mem_)); !ok)
      return ok.error();
    // No push has seen this name, so the owner needs the right.
    auto allowed = require_signal_right(*ctx_.options, mem_.run->properties().owner,
                                        out.back().name);
    if (!allowed && allowed.error().code != ec::forbidden)
      broken_ = allowed.error();
    if (!allowed)
      return bad_request(allowed.error().message);
  }
  return out;
}

/// The artifact by which a job asks for signals (spec 06 §5.3).
void step_processor::take_dynamic_outputs() {
  auto& reported = mem_.state.artifacts;
  auto* artifact = reported ? reported->find("maestro_dynamic_output") : nullptr;
  auto* found = artifact ? std::get_if<model::dynamic_output_artifact>(&artifact->v) : nullptr;
  if (!found)
    return;
  dynamic_outputs_ = found->signal_outputs.value_or(std::vector<model::param>{});
  if (found->info)
    model::append_timeline(mem_.state.timeline, *found->info);
}

/// FINISHING: true if signals are announced, which takes a word from each of them.
bool step_processor::announce_outputs() {
  take_dynamic_outputs();
  if (!mem_.definition().signal_outputs && dynamic_outputs_.empty())
    return false;
  if (mem_.run->properties().trial) {
    note(model::log_level::info, "No signals are sent, because this is a trial run.");
    return false;
  }
  auto outputs = all_outputs();
  if (broken_)
    return true;
  if (!outputs) {
    internal_failure(outputs.error());
    return true;
  }
  if (outputs->empty())
    return false;
  // The work is done: no timeout can be meant for what is left.
  clear_timer(timer_kind::step_timeout, mem_.state.timeout_due);
  clear_timer(timer_kind::sleep, mem_.state.wake_due);
  std::int64_t position = 0;
  for (const auto& output : *outputs)
    announce_output(mem_, output, position++, out_);
  mem_.state.outputs.emplace();
  mem_.state.outputs->outputs = std::move(*outputs);
  report_outputs(mem_, *mem_.state.outputs->outputs, out_);
  report_announced_names(mem_, out_);
  changed_ = true;
  return true;
}

void step_processor::on(const signal_announced& x) {
  auto& state = mem_.state;
  if (state.state.status != step_status::finishing || x.token != state.step_uuid)
    return;
  changed_ = true;
  if (x.position == signal_listener::awaited_write) {
    invariant(state.pending_writes > 0, "each awaited table responds once");
    --*state.pending_writes;
  } else if (state.outputs) {
    auto& one = state.outputs->outputs->at(static_cast<std::size_t>(x.position));
    one.signal_id = x.seq_id;
    if (x.time != 0)
      one.announce_time = x.time;
  }
  if (state.pending_writes > 0)
    return;
  if (!state.outputs)
    return end(step_status::succeeded);
  const auto& all = *state.outputs->outputs;
  if (!std::all_of(all.begin(), all.end(), [](auto& y) { return y.signal_id.has_value(); }))
    return;
  state.outputs->info = model::log_event(ctx_.now, model::log_level::info,
                                         "Signal step outputs have been completed.");
  if (auto found = duplicates_in(all); found.count > 0) {
    model::append_timeline(state.timeline,
                           model::log_event(ctx_.now, model::log_level::warn, found.message));
    report_duplicates(out_, mem_, std::move(found));
  }
  end(step_status::succeeded);
}

} // namespace tutti::engine
