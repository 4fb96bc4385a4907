#include "runtime/engine/step/asked_values.hpp"

#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/run/earlier_runs.hpp"
#include "runtime/engine/run/state.hpp"
#include "runtime/engine/step/state.hpp"

namespace tutti::engine {

namespace {

/// The latest run of an iteration that has rows, and whether it is over; run 0 = there is none.
struct latest_run {
  std::int64_t run_id = 0;
  bool over = false;
};

result<latest_run> latest_of(const std::string& inline_id, std::int64_t iteration,
                             std::int64_t run_max, const row_reader& reader) {
  auto from = rows::range_of_prefix(rows::runs_prefix('i', inline_id, iteration)).first;
  auto to = rows::run_state(inline_id, iteration, run_max + 1);
  latest_run out;
  std::optional<error> broken;
  auto ok = reader.scan_back(from, to, [&](std::string_view key, std::string_view value) {
    auto state = model::decode<run_state>(value);
    if (!state)
      broken = state.error();
    else if (auto parts = rows::parse_run_key(key))
      out = {parts->run_id, is_terminal(state->status)};
    return false;
  });
  if (!ok)
    return ok.error();
  if (broken)
    return *broken;
  return out;
}

/// The run whose attempt of the step counts in the run of `step`; 0 = none does. What a restart has
/// set out to repeat never counts, even if the repetition has not come as far.
result<std::int64_t> run_with_values(const entity_id& step, const row_reader& reader) {
  constexpr std::int64_t none = 0;
  if (step.run_id <= 1)
    return step.run_id;
  auto state = load_latest_attempt(step, reader);
  if (!state)
    return state.error();
  if (state->attempt != 0)
    return step.run_id;
  auto spec = load_run_spec(step, reader);
  if (!spec)
    return spec.error();
  const auto* carried = *spec ? find_carried(**spec, step.step_id) : nullptr;
  if (!carried)
    return none;
  auto run = load_context(**spec, reader);
  if (!run)
    return run.error();
  return model::is_complete(carried->status) && is_in_dag(**run, step.step_id) ? none
                                                                               : carried->run_id;
}

} // namespace

result<model::param> value_of_step(const entity_id& run, const std::string& step_id,
                                   const std::string& name, const row_reader& reader) {
  model::param out;
  auto id = step_entity(run.workflow_id, run.instance_id, run.run_id, step_id);
  auto run_id = run_with_values(id, reader);
  if (!run_id)
    return run_id.error();
  if (*run_id == 0)
    return out;
  id.run_id = *run_id;
  auto found = load_step_param(id, name, reader);
  if (!found)
    return found.error();
  // Type and value are all that anybody asks for.
  if (*found) {
    out.type = (*found)->type;
    out.evaluated_result = std::move((*found)->evaluated_result);
  }
  return out;
}

result<std::vector<model::param>>
values_of_part(const std::string& inline_id, std::uint64_t ended,
               const std::function<std::int64_t(std::int64_t)>& run_of, const ask_values& what,
               const row_reader& reader) {
  std::vector<model::param> out;
  for (auto i = what.first; i <= what.last; ++i) {
    auto run = run_of(i);
    auto latest = latest_of(inline_id, i, run, reader);
    if (!latest)
      return latest.error();
    auto known = (ended >> ((i - 1) % chunk_size) & 1) != 0;
    if (known && (latest->run_id != run || !latest->over))
      return error{ec::unavailable, "the end of iteration " + std::to_string(i) + " of loop ["
                                      + inline_id + "] is not on disk yet"};
    auto value = value_of_step(instance_entity(inline_id, i, latest->run_id), what.step_id,
                               what.param, reader);
    if (!value)
      return value.error();
    out.push_back(std::move(*value));
  }
  return out;
}

envelope told(const ask_values& what, std::vector<model::param> values) {
  values_told news;
  news.step_uuid = what.step_uuid;
  news.question = what.question;
  news.chunk = what.chunk;
  news.values = std::move(values);
  return {what.asker, make_message(std::move(news))};
}

} // namespace tutti::engine
