#include "runtime/engine/entities/step/announcements.hpp"

#include "runtime/engine/machine/processor.hpp"
#include "runtime/engine/state/run_date.hpp"
#include "runtime/model/json.hpp"

namespace tutti::engine {

namespace {

/// Where a signal comes from, for whoever asks for its origin.
model::raw_json source_of(const step_memory& mem) {
  model::signal_instance_source out;
  out.workflow_id = mem.id.workflow_id;
  out.workflow_instance_id = mem.id.instance_id;
  out.workflow_run_id = mem.id.run_id;
  out.step_id = mem.id.step_id;
  out.step_attempt_id = mem.state.attempt;
  out.step_instance_id = mem.state.step_instance_id;
  return {model::json_text(out)};
}

} // namespace

void announce_output(const step_memory& mem, const model::signal_output& output,
                     std::int64_t position, outcome& out, std::string_view kind) {
  announce_signal request;
  request.request = kind;
  request.by = signal_listener{mem.id, mem.state.step_uuid, position};
  request.producer = top_level_run(mem);
  request.date = run_date_of(*mem.run);
  if (const auto& signals = mem.run->signals())
    request.chain = signals->chain;
  request.what.name = output.name;
  request.what.params = output.params;
  request.what.payload = output.payload.value_or(ordered_map<model::raw_json>{});
  request.what.payload->set("signal_source", source_of(mem));
  send(out, signal_entity(output.name), std::move(request));
}

status require_signal_right(const engine_options& options, const std::string& owner,
                            const std::string& name) {
  if (!options.checks_rights())
    return unit{};
  return options.require_of_user(owner, {access::role::run, access::resource::signal, name});
}

} // namespace tutti::engine
