#include "runtime/engine/machine/processor.hpp"

namespace tutti::engine {

namespace {

void add_row_change(outcome& out, row_change&& change) {
  constexpr std::size_t usual_rows = 6;
  invariant(!change.key.empty(), "a key begins with its table");
  out.rows.reserve(usual_rows);
  out.rows.push_back(std::move(change));
}

} // namespace

void processor::write_bytes(std::string key, std::string bytes) {
  add_row_change(out_, {std::move(key), std::move(bytes)});
}

void processor::erase_row(std::string key) {
  add_row_change(out_, {std::move(key), std::nullopt});
}

void processor::send(entity_id to, message_ptr what) {
  add_send(std::move(to), std::move(what));
}

void processor::add_send(entity_id&& to, message_ptr what) {
  invariant(what != nullptr, "an envelope holds a message");
  out_.sends.push_back({std::move(to), std::move(what)});
}

void processor::arm(timer_kind kind, time_ms due, std::int64_t generation) {
  out_.timers.push_back({.arm = true, .kind = kind, .due = due, .generation = generation});
}

void processor::disarm(timer_kind kind, time_ms due, std::int64_t generation) {
  out_.timers.push_back({.arm = false, .kind = kind, .due = due, .generation = generation});
}

status processor::refuse(error why) {
  out_.refusal = std::move(why);
  return unit{};
}

void processor::refuse_client(std::uint64_t client, error why) {
  out_.client = client;
  out_.refusal = std::move(why);
}

status processor::postpone() {
  out_.not_yet = true;
  return unit{};
}

} // namespace tutti::engine
