// The keeper of a shard with real entities: letters, sizes, failed reads, slow decisions.

#include "actors/shard/journal/due_pace.hpp"
#include "runtime/engine/entities/run/entity.hpp"
#include "runtime/engine/entities/step/loops/foreach.hpp"
#include "test/unit/journal/keeper_world.hpp"

using namespace tutti;
using namespace tutti::actors;
using namespace tutti::actors::test;

namespace {

/// A job template of shard 0. Each version of it is a row, and a letter to each other shard.
engine::entity_id home_template() {
  auto id = engine::template_entity("t");
  while (engine::shard_of(id, 2) != 0)
    id.workflow_id += "ab";
  return id;
}

engine::message_ptr put_version(std::string version) {
  engine::put_job_template put;
  put.what.definition.emplace().version = std::move(version);
  return engine::make_message(std::move(put));
}

/// Its row has about 2,000 bytes, and so has its letter.
engine::message_ptr put_large_version(int number) {
  return put_version(std::to_string(number) + std::string(1000, 'v'));
}

engine::message_ptr remove_versions() {
  return engine::make_message(engine::remove_job_template{});
}

std::string take_sent(keeper_world& x) {
  std::string all;
  for (const auto& one : std::exchange(x.sent, {}))
    all += (all.empty() ? "" : " ") + one;
  return all;
}

void limit_outcomes(keeper_world& x, std::size_t bytes_max, bool replicated) {
  x.deps.entity.limit = std::make_shared<outcome_limit>(
    outcome_limit{[replicated] { return replicated; }, bytes_max});
}

/// Each decision with an expression goes to `lane`.
void use_slow_lane(keeper_world& x, std::vector<params::slow_work>& lane) {
  x.deps.entity.slow = std::make_shared<const params::slow_lane>(
    params::slow_lane{[] { return [] { return true; }; },
                      [&lane](params::slow_work work) { lane.push_back(std::move(work)); }});
}

/// A job, by default that of step `a`, has ended well.
wire::request end_of_job(const keeper_world& x, std::size_t order = 0) {
  engine::job_update news;
  news.step_uuid = std::get<engine::launch_job>(*x.orders.at(order).what).step_uuid;
  news.phase = engine::job_update::phase_type::ended;
  return {x.orders.at(order).step, engine::make_message(news), 0};
}

engine::message_ptr restart_of_step(const std::string& id) {
  engine::restart_instance order;
  order.policy = model::run_policy::restart_from_specific;
  order.restart.emplace().restart_path.push_back({"w", 1, id});
  return engine::make_message(std::move(order));
}

constexpr auto value_behind_sleep = R"([
  {"step":{"id":"a","type":"NoOp","params":{"n":{"type":"LONG","value":7}},
           "transition":{"successors":{"b":"true"}}}},
  {"step":{"id":"b","type":"Sleep","params":{"sleep_seconds":{"type":"LONG","value":2}},
           "transition":{"successors":{"c":"true"}}}},
  {"step":{"id":"c","type":"NoOp","params":{"m":{"type":"STRING","value":"${n@a}"}}}}])";

constexpr auto job_and_sleep = R"([
  {"step":{"id":"a","type":"Shell","params":{"command":{"type":"STRING","value":"true"}}}},
  {"step":{"id":"b","type":"Sleep","params":{"sleep_seconds":{"type":"LONG","value":2}}}}])";

constexpr auto one_expression = R"([
  {"step":{"id":"a","type":"NoOp","params":{"n":{"type":"LONG","expression":"return 1 + 1;"}}}}])";

} // namespace

// -- letters --------------------------------------------------------------------------------------

TEST_CASE("a letter leaves after its commit, also when its receiver asks for it before") {
  keeper_world x{2};
  x.lead();
  x.ask(home_template(), put_version("1"));
  CHECK(take_sent(x) == "1-1");
  x.log_stalls = true;
  // Two batches on their way, and an open one.
  for (const auto* version : {"2", "3", "4"})
    x.ask(home_template(), put_version(version));
  x.tell(wire::letters_wanted{1});
  CHECK(take_sent(x) == "1-1");
  x.commit();
  CHECK(take_sent(x) == "2-2");
  x.tell(wire::letters_wanted{1});
  CHECK(take_sent(x) == "1-2");
}

TEST_CASE("the numbers of letters go on in the next term, also when all were confirmed") {
  keeper_world x{2};
  x.lead();
  x.ask(home_template(), put_version("1"));
  x.ask(home_template(), put_version("2"));
  x.tell(wire::letters_received{1, 2});
  x.receive(1, home_template(), {engine::make_message(engine::resume_entity{})});
  CHECK(x.row_count('O') == 1);
  x.lead();
  x.sent.clear();
  x.ask(home_template(), put_version("3"));
  CHECK(take_sent(x) == "3-3");
}

TEST_CASE("a restart that was passed on gets a response when its shard changes its leader") {
  for (const auto is_committed : {false, true}) {
    CAPTURE(is_committed);
    keeper_world x;
    x.lead();
    x.start(one_expression);
    x.lead();
    // The run passes the restart on to its workflow, which cannot be loaded yet.
    x.rows->fails = [](std::string_view key) { return key == engine::rows::workflow("w"); };
    x.log_stalls = !is_committed;
    engine::restart_instance restart;
    restart.policy = model::run_policy::restart_from_beginning;
    const auto client = x.ask(engine::instance_entity("w", 1, 1), engine::make_message(restart));
    x.pass(200);
    REQUIRE_FALSE(x.replies.contains(client));

    x.rows->fails = nullptr;
    x.log_stalls = false;
    x.lead();
    REQUIRE(x.replies.contains(client));
    const auto& reply = x.replies[client];
    CHECK((is_committed ? reply.good != nullptr : reply.bad && reply.bad->code == ec::unavailable));
  }
}

TEST_CASE("a letter is confirmed after its commit, and counts once") {
  keeper_world x;
  x.lead();
  x.log_stalls = true;
  x.receive(1, home_template(), {put_version("1")});
  x.receive(1, home_template(), {put_version("1")});
  CHECK(x.confirmed == 0);
  x.log_stalls = false;
  x.run();
  CHECK(x.confirmed == 1);
  x.lead();
  x.receive(1, home_template(), {put_version("1")});
  CHECK(x.deps.counters->deliveries.load() == 1);
}

TEST_CASE("letters that have waited go in parts of bounded size, each after a confirmation") {
  keeper_world x{2};
  x.deps.limits.letters_bytes = 5000;
  x.lead();
  for (auto i = 0; i < 4; ++i)
    x.ask(home_template(), put_large_version(i));
  x.ask(home_template(), put_version(std::string(9000, 'v')));
  x.ask(home_template(), put_version("small"));
  CHECK(take_sent(x) == "1-1 2-2");
  SUBCASE("when the receiver is back") {
    x.tell(wire::letters_wanted{1});
  }
  SUBCASE("in the next term") {
    x.lead();
  }
  SUBCASE("after a failed read of the outbox") {
    x.rows->fail('O', 2);
    x.tell(wire::letters_wanted{1});
    x.pass(5000);
  }
  for (const std::uint64_t seq : {2U, 4U, 5U, 6U})
    x.tell(wire::letters_received{1, seq});
  CHECK(take_sent(x) == "1-2 3-4 5-5 6-6");
}

TEST_CASE("letters that were too many for memory come from their rows") {
  keeper_world x{2};
  x.lead();
  for (const auto letter : {'a', 'b', 'c', 'd', 'e'})
    x.ask(home_template(), put_version(std::string(300'000, letter)));
  auto reads = 0;
  x.rows->fails = [&](std::string_view) { return ++reads < 0; };
  for (std::uint64_t seq = 1; seq <= 5; ++seq)
    x.tell(wire::letters_received{1, seq});
  CHECK(take_sent(x) == "1-1 2-2 3-3 4-4 5-5");
  CHECK(reads == 2);
}

// -- sizes ----------------------------------------------------------------------------------------

TEST_CASE("what gathers while the log is busy becomes several batches of bounded size") {
  keeper_world x{2};
  x.deps.limits.batch_bytes = 10'000;
  limit_outcomes(x, 50'000, true);
  x.lead();
  x.log_stalls = true;
  std::vector<engine::message_ptr> puts(30);
  std::generate(puts.begin(), puts.end(), [i = 0]() mutable { return put_large_version(++i); });
  SUBCASE("outcomes") {
    for (const auto& put : puts)
      x.ask(home_template(), put);
  }
  SUBCASE("letters that become pending rows") {
    x.rows->fail('J', 1);
    x.receive(1, home_template(), puts);
  }
  CHECK(x.proposals.size() == 2);
  x.log_stalls = false;
  x.pass(100);
  CHECK(x.row_count('J') == 30);
  CHECK(x.row_count('M') == 0);
  CHECK(x.largest_entry <= 10'000);
}

TEST_CASE("clients are refused while too many bytes wait for the log") {
  keeper_world x;
  x.deps.limits.backlog_bytes_max = 1000;
  x.lead();
  x.log_stalls = true;
  x.ask(home_template(), put_large_version(1));
  const auto refused = x.replies.at(x.ask(home_template(), put_version("2"))).bad;
  REQUIRE(refused);
  CHECK(refused->code == ec::overloaded);
  x.log_stalls = false;
  x.run();
  CHECK(x.replies.at(x.ask(home_template(), put_version("2"))).good);
}

TEST_CASE("a report of a worker reaches its step while clients are refused") {
  keeper_world x;
  x.deps.limits.backlog_bytes_max = 1000;
  x.lead();
  x.log_stalls = true;
  x.ask(home_template(), put_large_version(1));
  const auto client = x.ask(engine::step_entity("w", 1, 1, "a"),
                            engine::make_message(engine::worker_report{.type = "t", .fence = 1}));
  x.log_stalls = false;
  x.run();
  CHECK(x.replies.at(client).good);
}

TEST_CASE("an outcome that no entry can hold fails its request and leaves no trace") {
  keeper_world x{2};
  limit_outcomes(x, 3000, true);
  x.lead();
  x.ask(home_template(), put_version("small"));
  const auto refused = x.replies.at(x.ask(home_template(), put_large_version(1))).bad;
  REQUIRE(refused);
  CHECK(refused->code == ec::too_large);
  const auto removed = x.replies.at(x.ask(home_template(), remove_versions())).good;
  REQUIRE(removed);
  CHECK(std::get<engine::templates_removed>(*removed).count == 1);
}

TEST_CASE("a shard with one replica takes an outcome of any size") {
  keeper_world x{2};
  limit_outcomes(x, 3000, false);
  x.lead();
  CHECK(x.replies.at(x.ask(home_template(), put_large_version(1))).good);
}

// -- timers and failed reads ----------------------------------------------------------------------

TEST_CASE("a timer that is armed in front of the planned one fires in time") {
  keeper_world x;
  x.lead();
  // The timeout of the run is armed first.
  x.start(value_behind_sleep);
  x.pass(1900);
  CHECK(x.run_status() == "IN_PROGRESS");
  x.pass(200);
  CHECK(x.run_status() == "SUCCEEDED");
}

TEST_CASE("a run succeeds whichever of its reads fail for a while") {
  for (const auto code : {ec::io, ec::corrupt})
    for (const auto times : {1, 6})
      for (auto first = 0, reads = 1; first < reads; ++first) {
        CAPTURE(first);
        CAPTURE(times);
        keeper_world x;
        x.deps.limits.passivate_after_ms = 100;
        x.deps.limits.timer_window = 1;
        x.lead();
        x.start(value_behind_sleep);
        reads = 0;
        x.rows->code = code;
        x.rows->fails = [&](std::string_view) { return ++reads > first && reads <= first + times; };
        x.pass(6000);
        CHECK(x.run_status() == "SUCCEEDED");
        CHECK(x.row_count('M') + x.row_count('T') + x.row_count('A') == 0);
      }
}

TEST_CASE("timers fire after their window could not be read") {
  keeper_world x;
  x.deps.limits.timer_window = 1;
  x.lead();
  x.start(R"([
    {"step":{"id":"a","type":"Sleep","params":{"sleep_seconds":{"type":"LONG","value":1}}}},
    {"step":{"id":"b","type":"Sleep","params":{"sleep_seconds":{"type":"LONG","value":2}}}}])");
  x.rows->fail('T', 8);
  x.pass(5000);
  CHECK(x.run_status() == "SUCCEEDED");
}

TEST_CASE("the end of a job is not lost by a failed read") {
  keeper_world x;
  x.lead();
  x.start(job_and_sleep);
  x.pass(30'000);
  x.rows->fail('s', 15);
  x.tell(end_of_job(x));
  x.pass(30'000);
  CHECK(x.run_status() == "SUCCEEDED");
}

TEST_CASE("no message overtakes one whose read has failed") {
  keeper_world x;
  x.deps.limits.passivate_after_ms = 100;
  x.lead();
  x.rows->fail('J', 1000);
  x.receive(1, home_template(), {put_version("1")});
  x.pass(3000);
  x.rows->fails = nullptr;
  x.receive(2, home_template(), {remove_versions()});
  x.pass(6000);
  CHECK(x.row_count('M') == 0);
  CHECK(x.row_count('J') == 0);
}

TEST_CASE("clients wait for a short failure of reads, and are refused during a long one") {
  keeper_world x;
  x.lead();
  x.rows->fail('J', 1000);
  for (const auto* version : {"1", "2"})
    x.ask(home_template(), put_version(version));
  x.pass(2000);
  REQUIRE(x.replies.size() == 2);
  for (const auto& [client, reply] : x.replies)
    CHECK((reply.bad && reply.bad->code == ec::unavailable));
  x.rows->fail('J', 1);
  CHECK(x.replies.at(x.ask(home_template(), put_version("3"))).good);
  x.pass(10'000);
  CHECK(x.row_count('J') == 1);
}

TEST_CASE("a keeper whose reads go on failing gives the lead up if there is another replica") {
  for (const auto code : {ec::io, ec::corrupt})
    for (const auto replicated : {false, true}) {
      keeper_world x;
      limit_outcomes(x, 50'000, replicated);
      x.lead();
      x.rows->code = code;
      x.rows->fail('J', 1000);
      x.receive(1, home_template(), {put_version("1")});
      x.pass(15'000);
      CHECK(x.deps.counters->serving.load() == (replicated ? 0 : 1));
    }
}

TEST_CASE("a loop with large params does not send them to all its shards in one outcome") {
  engine::step_memory step;
  step.id = engine::step_entity("w", 1, 1, "each");
  model::workflow definition;
  definition.steps.emplace_back().id = "each";
  definition.steps.back().steps.emplace().emplace_back().id = std::string(3'000'000, 'x');
  step.run = std::make_shared<const engine::run_context>(engine::run_spec{},
                                                         engine::compile(definition).value(),
                                                         nullptr);
  auto& loop = step.state.loop.emplace();
  loop.total = loop.limit = 1000;
  const engine::engine_options options;
  engine::outcome first;
  REQUIRE(engine::launch_iterations(step, {1, {}, &options}, first));
  CHECK(first.sends.size() == 8);
  engine::outcome second;
  REQUIRE(engine::launch_iterations(step, {1, {}, &options}, second));
  CHECK(loop.next == 1000);
}

TEST_CASE("a run that gives its memory up does not forget the end of a step") {
  keeper_world x;
  x.lead();
  x.start(job_and_sleep);
  x.lead();
  x.log_stalls = true;
  x.tell(end_of_job(x));
  x.rows->fail('s', 1);
  x.ask(engine::instance_entity("w", 1, 1), restart_of_step("a"));
  REQUIRE(x.deps.counters->failures.load() == 1);
  x.pass(3000);
  x.log_stalls = false;
  x.run();
  CHECK(x.run_status() == "SUCCEEDED");
}

TEST_CASE("a run that is loaded does not tell a step that it has no rows") {
  std::vector<params::slow_work> lane;
  keeper_world x;
  use_slow_lane(x, lane);
  x.lead();
  x.start(one_expression);
  // The first order is still with the step, which may be over before the second one comes.
  auto run = engine::load_instance(engine::instance_entity("w", 1, 1), *x.rows).value();
  const auto todo = engine::decide(run, engine::typed_message{engine::resume_entity{}},
                                   {1, {}, x.deps.entity.options.get(), x.rows.get()});
  CHECK_FALSE(todo->sends.at(0).what->get<engine::start_step>().fresh);
}

TEST_CASE("a message that waits for rows writes no entries, and is not given up") {
  keeper_world x;
  x.lead();
  x.receive(1, engine::instance_entity("w", 1, 1), {engine::make_message(engine::terminate_run{})});
  x.pass(200'000);
  CHECK(x.deps.counters->proposals.load() == 1);
  x.start(job_and_sleep);
  x.pass(200'000);
  CHECK(x.row_count('M') == 0);
}

// -- the slow lane --------------------------------------------------------------------------------

TEST_CASE("an entity in the slow lane delays no batch, and keeps nobody else in memory") {
  std::vector<params::slow_work> lane;
  keeper_world x;
  use_slow_lane(x, lane);
  x.lead();
  x.start(one_expression);
  REQUIRE(lane.size() == 1);
  CHECK(x.replies.contains(x.ask(home_template(), put_version("1"))));
  x.pass(3 * x.deps.limits.passivate_after_ms);
  CHECK(x.deps.counters->active.load() == 1);
}

// -- back pressure --------------------------------------------------------------------------------

namespace {

struct fake_resources final : node_resources {
  std::optional<error> shortage;
  bool memory_short = false;
  int cleanups = 0;

  std::optional<error> disk_shortage() override { return shortage; }

  void on_cleanup() override { ++cleanups; }

  bool memory_is_short() override { return memory_short; }
};

/// Twenty steps side by side that all have these members.
std::string twenty_steps(const std::string& members) {
  std::string out;
  for (auto i = 0; i < 20; ++i)
    out += (i == 0 ? "[" : ",") + (R"({"step":{"id":"s)" + std::to_string(i)) + "\"," + members
           + "}}";
  return out + "]";
}

constexpr auto short_sleep
  = R"("type":"Sleep","params":{"sleep_seconds":{"type":"LONG","value":2}})";

} // namespace

TEST_CASE("due timers wait while the budget is used up, and clients do not") {
  keeper_world x;
  x.deps.limits.node_load_max = 40;
  x.lead();
  x.start(twenty_steps(short_sleep));
  x.log_stalls = true;
  x.pass(5000);
  CHECK(x.deps.counters->timers_fired.load() == 4);
  const auto before = x.deps.counters->deliveries.load();
  x.ask(home_template(), put_version("1"));
  CHECK(x.deps.counters->deliveries.load() == before + 1);
  x.log_stalls = false;
  x.run();
  CHECK(x.run_status() == "SUCCEEDED");
  CHECK(x.deps.counters->load.load() == 0);
}

TEST_CASE("idle entities with a large definition are evicted only above the node's budget") {
  keeper_world x;
  auto is_evicted = false;
  SUBCASE("twenty steps count their run once") {
    x.deps.limits.large_entity_bytes_max = 100'000;
  }
  SUBCASE("the steps leave with their run") {
    x.deps.limits.large_entity_bytes_max = 10'000;
    is_evicted = true;
  }
  x.lead();
  x.start(twenty_steps(R"("description":")" + std::string(1000, 'd') + R"(","type":"Shell",
                       "params":{"command":{"type":"STRING","value":"true"}})"));
  CHECK((x.deps.counters->active.load() < 20) == is_evicted);
  CHECK((x.deps.counters->large_entity_bytes.load() == 0) == is_evicted);
  for (std::size_t job = 0; job < 20; ++job)
    x.tell(end_of_job(x, job));
  CHECK(x.run_status() == "SUCCEEDED");
  x.lead();
  CHECK(x.deps.counters->large_entity_bytes.load() == 0);
}

TEST_CASE("timers still trickle while other shards hold the whole budget") {
  keeper_world x;
  x.lead();
  x.start(twenty_steps(short_sleep));
  x.deps.counters->load += 1'000'000;
  x.pass(3000);
  CHECK(x.run_status() == "IN_PROGRESS");
  x.pass(2000);
  CHECK(x.run_status() == "SUCCEEDED");
}

TEST_CASE("timers trickle more slowly while memory is short or much waits for the disk") {
  keeper_world x;
  const auto resources = std::make_shared<fake_resources>();
  x.deps.resources = resources;
  x.lead();
  x.start(twenty_steps(short_sleep));
  x.deps.counters->load += 1'000'000;
  SUBCASE("memory") {
    resources->memory_short = true;
  }
  SUBCASE("disk") {
    x.deps.counters->backlog_bytes += x.deps.limits.backlog_bytes_max / 2;
  }
  x.pass(5500);
  CHECK(x.deps.counters->timers_fired.load() == 4);
}

TEST_CASE("a wave begins with one piece of due work, and each that is committed lets two follow") {
  keeper_world x;
  x.lead();
  x.start(twenty_steps(short_sleep));
  x.log_stalls = true;
  x.pass(2050);
  CHECK(x.deps.counters->timers_fired.load() == 1);
  x.commit();
  CHECK(x.deps.counters->timers_fired.load() == 3);
}

TEST_CASE("large pieces of due work take more of the budget") {
  due_pace pace;
  pace.on_done(10, 20'000);
  const auto of_small = pace.weight();
  pace.on_done(2, 200 * bytes_per_message);
  CHECK(pace.weight() == 100);
  pace.on_done(0, 1'000'000);
  CHECK(pace.weight() == 100);
  pace.on_done(1000, 20'000);
  CHECK(pace.weight() == of_small);
  CHECK(pace.window() == due_pace::window_max);
}

TEST_CASE("a new leader resumes jobs as the budget allows, each of them once") {
  keeper_world x;
  x.lead();
  x.start(twenty_steps(R"("type":"Shell","params":{"command":{"type":"STRING","value":"true"}})"));
  x.orders.clear();
  x.deps.counters->load += 1'000'000;
  x.lead();
  CHECK(x.orders.size() <= 1);
  x.deps.counters->load -= 1'000'000;
  x.pass(200);
  CHECK(x.orders.size() == 20);
}

TEST_CASE("no request overtakes a message that waits on disk") {
  keeper_world x;
  for (std::uint64_t i = 1; i <= 3; ++i)
    x.rows->items[engine::rows::pending(i)] = engine::encode_envelope(
      {engine::template_entity("t" + std::to_string(i)), put_version("1")});
  x.deps.counters->load += 1'000'000;
  x.lead();
  REQUIRE(x.row_count('M') == 2);
  SUBCASE("when its row can be read") {}
  SUBCASE("when that fails once") {
    x.rows->fail('M', 1);
    CHECK(x.replies[x.ask(engine::template_entity("t3"), remove_versions())].bad != nullptr);
    x.lead();
  }
  x.ask(engine::template_entity("t3"), remove_versions());
  x.pass(500);
  CHECK(x.row_count('M') == 0);
  CHECK(x.row_count('J') == 2);
}

TEST_CASE("idle entities leave when memory is short") {
  keeper_world x;
  const auto resources = std::make_shared<fake_resources>();
  x.deps.resources = resources;
  x.lead();
  const auto touch = [&](int from) {
    for (auto i = from; i < from + 100; ++i) {
      engine::push_definition push;
      const auto id = "w" + std::to_string(i);
      push.request = *model::from_json<model::workflow_create_request>(
        *model::parse_text(R"({"properties":{"owner":"me"},"workflow":{"id":")" + id
                           + R"(","steps":)" + one_expression + "}}"));
      x.ask(engine::workflow_entity(id), engine::make_message(std::move(push)));
      engine::start_run order;
      order.version = "latest";
      order.uuid = id;
      x.ask(engine::workflow_entity(id), engine::make_message(std::move(order)));
    }
  };
  touch(0);
  CHECK(x.deps.counters->active.load() >= 100);
  resources->memory_short = true;
  touch(100);
  CHECK(x.deps.counters->active.load() <= 32);
}

TEST_CASE("the stop of a step and a pause free the ballast") {
  keeper_world x;
  const auto resources = std::make_shared<fake_resources>();
  x.deps.resources = resources;
  x.lead();
  x.ask(engine::instance_entity("w", 1, 1), engine::make_message(engine::act_on_step{}));
  x.ask(engine::workflow_entity("w"), engine::make_message(engine::pause_workflow{true, "ana"}));
  CHECK(resources->cleanups == 2);
}

TEST_CASE("below the reserve of the disk new work is refused, and running work ends") {
  keeper_world x;
  const auto resources = std::make_shared<fake_resources>();
  x.deps.resources = resources;
  x.lead();
  x.start(value_behind_sleep);
  resources->shortage = error{ec::disk_full, "disk full"};
  CHECK(x.replies[x.ask(home_template(), put_version("1"))].not_taken);
  x.pass(3000);
  CHECK(x.run_status() == "SUCCEEDED");
}

TEST_CASE("steps read breakpoints only in a shard that may have some") {
  keeper_world x;
  x.lead();
  auto reads = 0;
  x.rows->fails = [&](std::string_view key) {
    reads += key.starts_with('B') ? 1 : 0;
    return false;
  };
  x.start(value_behind_sleep);
  CHECK(reads == 0);
  x.rows->fails = nullptr;
  engine::change_breakpoint add;
  add.step_id = "c";
  REQUIRE(x.replies[x.ask(engine::workflow_entity("w"), engine::make_message(add))].good);
  SUBCASE("in the same term") {}
  SUBCASE("in a new term") {
    *x.deps.entity.has_breakpoints = false;
    x.lead();
  }
  SUBCASE("in a new term whose search for them fails") {
    x.rows->fail('B', 1);
    x.lead();
  }
  x.pass(3000);
  CHECK(x.run_status() == "IN_PROGRESS");
  CHECK(x.row_count('b') == 1);
}

TEST_CASE("a run reports its end to the newest waiting clients, however many came before") {
  keeper_world x;
  x.lead();
  x.start(value_behind_sleep);
  std::vector<std::uint64_t> clients(1001);
  for (auto& client : clients)
    client = x.ask(engine::instance_entity("w", 1, 1), engine::make_message(engine::await_end{}));
  x.pass(3000);
  CHECK(!x.replies.contains(clients.front()));
  CHECK(x.replies[clients[1]].good);
  CHECK(x.replies[clients.back()].good);
}
