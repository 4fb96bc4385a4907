#include "runtime/engine/output_data/entity.hpp"

#include "runtime/engine/rows/rows.hpp"
#include "runtime/model/stored.hpp"

namespace tutti::engine {

namespace {

std::string key_of(const entity_id& id) {
  return rows::output_data(id.workflow_id, id.step_id);
}

void disarm(const output_data_memory& mem, outcome& out) {
  if (mem.state)
    out.timers.push_back({false, timer_kind::deletion, mem.state->due, 0});
}

void forget(output_data_memory& mem, outcome& out) {
  if (!mem.state)
    return;
  out.rows.push_back({key_of(mem.id), std::nullopt});
  mem.state.reset();
}

void put(output_data_memory& mem, const put_output_data& x, const surroundings& around,
         outcome& out) {
  disarm(mem, out);
  output_data_state next;
  next.workflow_id = x.workflow_id;
  next.what = x.what;
  next.create_time = mem.state ? mem.state->create_time : around.now;
  next.modify_time = around.now;
  next.due = around.now + output_data_kept_ms;
  out.timers.push_back({true, timer_kind::deletion, next.due, 0});
  out.rows.push_back({key_of(mem.id), model::encode(next)});
  mem.state = std::move(next);
  out.answer = output_data_stored{mem.id.step_id};
}

/// The answer is in the same batch as the end of the row, so nothing gets lost between them.
void tell(output_data_memory& mem, const ask_output_data& x, outcome& out) {
  if (!x.forget) {
    output_data_told news;
    news.step_uuid = x.step_uuid;
    if (mem.state)
      news.what = mem.state->what;
    out.sends.push_back({x.step, make_message(std::move(news))});
  }
  disarm(mem, out);
  forget(mem, out);
}

} // namespace

result<outcome> decide(output_data_memory& mem, const message& what, const surroundings& around) {
  outcome out;
  out.at_rest = true;
  if (auto* upload = std::get_if<put_output_data>(&what))
    put(mem, *upload, around, out);
  else if (auto* question = std::get_if<ask_output_data>(&what))
    tell(mem, *question, out);
  else if (auto* timer = std::get_if<timer_fired>(&what); timer && mem.state)
    // A later upload has moved the time.
    if (timer->due == mem.state->due)
      forget(mem, out);
  return out;
}

result<output_data_memory> load_output_data(const entity_id& id, const row_reader& reader) {
  output_data_memory mem;
  mem.id = id;
  auto row = reader.get(key_of(id));
  if (!row)
    return row.error();
  if (!*row)
    return mem;
  auto state = model::decode<output_data_state>(**row);
  if (!state)
    return state.error();
  mem.state = std::move(*state);
  return mem;
}

} // namespace tutti::engine
