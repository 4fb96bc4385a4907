#include "runtime/engine/entities/permit/claim.hpp"
#include "runtime/views/why.hpp"
#include "test/scenario/keys/keyed_world.hpp"

using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

class limited_world : public keyed_world {
public:
  /// One job `a`, `b`, ... for each key.
  void push_keys(std::string_view keys, const std::string& settings) {
    std::string jobs;
    auto id = 'a';
    for (const auto key : keys)
      jobs += fmt::format("job: {{id: {}, type: shell, command: work, params: {{k: {}}}, {}}}, ",
                          id++, key, settings);
    push("run_strategy: parallel\njobs: [" + jobs + "]", {.step_concurrency = 1000});
  }

  void limit(const std::string& tag, std::int32_t most) {
    change_tag_permit request;
    request.request.tag = tag;
    request.request.max_allowed = most;
    REQUIRE(ask(permits_entity(), std::move(request)));
  }

  std::string reason(const std::string& step) const {
    return views::why(reader(), {"wf", 1, 0}, step).value().reasons.at(0).reason.message;
  }
};

} // namespace

TEST_CASE("a step in a loop that holds a permit is named by its loop") {
  limited_world w;
  w.push(R"(dag: parallel
jobs:
  - foreach:
      id: each
      loop_params: {n: [1]}
      jobs: [job: {id: a, type: shell, command: x, limits: {name: crm, concurrency: 1}}]
  - job: {id: b, type: shell, command: x, limits: {name: crm, concurrency: 1}, wait_for: {go: {}}})");
  w.start();
  w.announce("go");
  CHECK(w.reason("b").find("held by [a] in the loop [wf][1][1][each];") != std::string::npos);
}

TEST_CASE("a limit applies to each key, and an idle key has no row") {
  limited_world w;
  w.push_keys("112", "limits: {name: crm, key: [$k, workflow_id], concurrency: 1}");
  w.start();
  CHECK(w.steps() == "a#1 STARTING, b#1 WAITING_FOR_PERMITS, c#1 STARTING");
  CHECK(w.reason("b")
        == "the limit [crm] allows at most 1 step at a time for the key [1,wf]; held by "
           "[wf][1][1][a]; this step is next");
  for (const auto* id : {"a", "b", "c"})
    w.done(id);
  CHECK(w.rows_of('u') == 0);
}

TEST_CASE("a rate counts the starts of the last minute, and not the steps that wait") {
  limited_world w;
  w.limit("gate", 0);
  w.push_keys("111", "tags: [gate], limits: {name: crm, per_minute: 2}");
  w.start();
  w.pass(30);
  w.limit("gate", 9);
  w.done("a");
  w.pass(59);
  CHECK(w.steps() == "a#1 SUCCEEDED, b#1 STARTING, c#1 WAITING_FOR_PERMITS");
  CHECK(w.reason("c").starts_with("the limit [crm] allows at most 2 steps to start per minute"));
  w.pass(1);
  w.done("c");
  w.pass(60);
  CHECK(w.rows_of('u') == 1);
}

TEST_CASE("a rate counts from the start of a step whose grant was delayed") {
  limited_world w;
  w.push_keys("11", "limits: {name: crm, per_minute: 1}");
  w.hold_back = [](const entity_id&, const message& what) { return what.is<permits_given>(); };
  w.start();
  w.pass(30);
  w.hold_back = nullptr;
  w.post(step_entity("wf", 1, 1, "a"), make_message(permits_given{1}));
  w.settle();
  w.pass(59);
  CHECK(w.steps() == "a#1 STARTING, b#1 WAITING_FOR_PERMITS");
  w.pass(1);
  CHECK(w.has_job("b"));
}

TEST_CASE("a limit still applies to steps that have all waited for another tag") {
  // One of these has the same owner as the limit.
  for (const auto gate : std::string_view{"abcdefgh"}) {
    limited_world w;
    w.limit({gate}, 0);
    w.push_keys("11", fmt::format("tags: [{}], limits: {{name: crm, concurrency: 1}}", gate));
    w.start();
    w.limit({gate}, 9);
    CHECK(w.steps() == "a#1 STARTING, b#1 WAITING_FOR_PERMITS");
  }
}

TEST_CASE("a tag that is named like a declared limit stays an ordinary tag") {
  for (const auto* name : {"tutti:rate:crm", "tutti:limit:crm:1"}) {
    limited_world w;
    w.limit(name, 1);
    w.limit("gate", 9);
    w.push_keys("11", fmt::format("tags: ['{}', gate]", name));
    w.start();
    w.pass(61);
    CHECK(w.reason("b").starts_with("at most 1 step with tag"));
    w.done("a");
    CHECK(w.steps() == "a#1 SUCCEEDED, b#1 STARTING");
  }
}

TEST_CASE("a step whose key is no parameter fails") {
  limited_world w;
  w.push_keys("1", "limits: {name: crm, key: missing, concurrency: 1}");
  w.start();
  CHECK(w.run() == "FAILED");
}

TEST_CASE("a new limit counts the steps that started without a request") {
  limited_world w;
  w.limit("other", 1);
  w.push_keys("1", "tags: [t]");
  w.starts(3);
  w.limit("t", 2);
  w.start();
  w.done("a", 1);
  CHECK(w.steps(4) == "a#1 WAITING_FOR_PERMITS");
  w.done("a", 2);
  CHECK(w.steps(4) == "a#1 STARTING");
}

TEST_CASE("the list of tags merges the shards, page by page") {
  limited_world w;
  for (const auto* tag : {"a", "c", "cc"})
    w.limit(tag, 9);
  w.push_keys("1", "tags: [b, c, d]");
  w.starts(3);
  std::string listed;
  std::string cursor;
  for (auto has_more = true; has_more;) {
    const auto page = views::tags_in_use(w.reader(), 1, cursor, {}).value();
    cursor = page.at("page_info").at("end_cursor").as_string();
    has_more = page.at("page_info").at("has_next_page").as_bool();
    listed += fmt::format("{}={} ", cursor, page.at("elements").at(0).at("running").as_int64());
  }
  CHECK(listed == "a=0 b=3 c=3 cc=0 d=3 ");
}

TEST_CASE("each key waits for its own quiet period, up to max_wait") {
  keyed_world w;
  w.finish_jobs();
  w.push("start_on: {s: {day: $day}}\nquiet_period: {duration: 1m, max_wait: 2m}\n" + one_noop());
  w.send_day("s", 2);
  for (const auto expected : {0, 1, 2}) {
    w.send_day("s", 1);
    CHECK(w.explains("wf", "is waiting for further events until"));
    w.pass(40);
    CHECK(w.instances() == expected);
  }
  w.pass(600);
  CHECK(w.instances() == 2);
}

TEST_CASE("the list of tags counts thousands of steps of a tag without a limit") {
  outcome started;
  for (auto instance = 1; instance <= 2500; ++instance)
    write_uncounted({{step_entity("wf", instance, 1, "a"), 1}, {{"t", std::nullopt}}, {}}, false,
                    started);
  test::map_rows shard;
  for (const auto& row : started.rows)
    shard.items[row.key] = row.value.value();
  const shard_reader from{.rows = [&](shard_no) -> const row_reader& { return shard; }};
  CHECK(views::tags_in_use(from, 1, {}, {}).value().at("elements").at(0).at("running") == 2500);
}
