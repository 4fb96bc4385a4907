#include "test/unit/journal/keeper_world.hpp"

#include "actors/executors/scheduler/process_language.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "storage/journal/row_batch.hpp"

#include <caf/event_based_actor.hpp>

namespace tutti::actors::test {

void failing_rows::fail(char table, int times) {
  fails = [table, times](std::string_view key) mutable { return key[0] == table && times-- > 0; };
}

result<std::optional<std::string>> failing_rows::get(std::string_view key) const {
  if (fails && fails(key))
    return error{code, "bad disk"};
  return map_rows::get(key);
}

status failing_rows::scan(std::string_view from, std::string_view to, const visitor& visit) const {
  if (fails && fails(from))
    return error{code, "bad disk"};
  return map_rows::scan(from, to, visit);
}

status failing_rows::scan_back(std::string_view from, std::string_view to,
                               const visitor& visit) const {
  if (fails && fails(from))
    return error{code, "bad disk"};
  return map_rows::scan_back(from, to, visit);
}

keeper_world::keeper_world(engine::shard_no shards)
  : scheduler_(dynamic_cast<caf::scheduler::test_coordinator&>(system_.scheduler())) {
  others_ = system_.spawn([this](caf::event_based_actor* self) -> caf::behavior {
    self->set_default_handler(caf::drop);
    return {
      [this](const wire::proposal& x, const wire::shard_keeper_actor&) {
        largest_entry = std::max(largest_entry, storage::encode_rows(x.rows).size());
        proposals.push_back(x);
      },
      [this](const wire::reply& x) { replies[x.client] = x; },
      [this](const wire::work& x) { orders.push_back(x); },
      [this](const wire::letters& x) {
        sent.push_back(std::to_string(x.items->front().seq) + "-"
                       + std::to_string(x.items->back().seq));
      },
      [this](const wire::letters_received& x) { confirmed = x.seq; },
    };
  });
  auto options = std::make_shared<engine::engine_options>();
  options->shards = shards;
  deps.entity.options = options;
  deps.entity.now = [this] { return now_; };
  deps.entity.make_uuid = [this] { return "uuid-" + std::to_string(++last_number_); };
  deps.entity.rows = rows;
  deps.entity.language = process_language();
  deps.log = caf::actor_cast<wire::log_actor>(others_);
  deps.executor = caf::actor_cast<wire::executor_actor>(others_);
  deps.gateway = caf::actor_cast<wire::gateway_actor>(others_);
  deps.peer = [this](engine::shard_no) {
    return caf::actor_cast<wire::shard_keeper_actor>(others_);
  };
  deps.counters = std::make_shared<keeper_counters>();
}

keeper_world::~keeper_world() {
  caf::anon_send_exit(keeper_, caf::exit_reason::kill);
  caf::anon_send_exit(others_, caf::exit_reason::kill);
  deps = {};
  scheduler_.run();
}

void keeper_world::lead() {
  if (!keeper_)
    keeper_ = spawn_shard_keeper(system_, deps);
  proposals.clear();
  tell(wire::lead{++term_});
}

std::uint64_t keeper_world::ask(const engine::entity_id& to, engine::message_ptr what) {
  const auto client = ++last_number_;
  tell(wire::request{to, std::move(what), client});
  return client;
}

void keeper_world::receive(std::uint64_t first, const engine::entity_id& to,
                           const std::vector<engine::message_ptr>& what) {
  auto items = std::make_shared<std::vector<wire::numbered_envelope>>();
  std::size_t bytes = 0;
  for (const auto& x : what) {
    items->push_back({first++, {to, x}});
    bytes += engine::encode_envelope(items->back().letter).size();
  }
  tell(wire::letters{1, items, bytes});
}

void keeper_world::commit() {
  REQUIRE_FALSE(proposals.empty());
  const auto next = std::move(proposals.front());
  proposals.pop_front();
  for (const auto& x : next.rows)
    if (x.what == storage::row_op::kind::put)
      rows->items[x.key] = x.value;
    else
      rows->items.erase(x.key);
  caf::anon_send(keeper_, wire::committed{next.epoch, next.batch});
  scheduler_.run();
}

void keeper_world::run() {
  scheduler_.run();
  while (!log_stalls && !proposals.empty())
    commit();
}

void keeper_world::pass(std::int64_t span_ms) {
  constexpr std::int64_t step_ms = 10;
  for (; span_ms > 0; span_ms -= step_ms) {
    now_ += step_ms;
    scheduler_.clock().advance_time(std::chrono::milliseconds{step_ms});
    run();
  }
}

void keeper_world::start(std::string_view steps) {
  engine::push_definition push;
  push.request
    = model::from_json<model::workflow_create_request>(
        *model::parse_text(R"({"properties":{"owner":"me"},"workflow":{"id":"w","steps":)"
                           + std::string{steps} + "}}"))
        .value();
  ask(engine::workflow_entity("w"), engine::make_message(std::move(push)));
  engine::start_run order;
  order.version = "latest";
  order.uuid = "first";
  ask(engine::workflow_entity("w"), engine::make_message(std::move(order)));
}

std::string keeper_world::run_status() const {
  const auto& row = rows->items.at(engine::rows::run_state("w", 1, 1));
  return std::string{to_string(model::decode<engine::run_state>(row)->status)};
}

std::size_t keeper_world::row_count(char table) const {
  return static_cast<std::size_t>(std::count_if(
    rows->items.begin(), rows->items.end(), [&](const auto& x) { return x.first[0] == table; }));
}

} // namespace tutti::actors::test
