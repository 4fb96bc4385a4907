#include "runtime/engine/bookkeeping/cache/state.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/views/across_runs/cache_entries.hpp"
#include "test/scenario/support/world.hpp"

#include <fmt/format.h>

using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

class cache_world : public world {
public:
  void push_jobs(const std::string& list, const std::string& keys = {}) {
    push("run_strategy: parallel\nparams: {x: one}\n" + keys + "jobs: [" + list + "]");
  }

  void push_cached(const std::string& job = "script: work, cache: 1h",
                   const std::string& keys = {}) {
    push_jobs("job: {id: a, type: shell, " + job + "}", keys);
  }

  void start_on(const std::string& value, bool bypass = false, const std::string& id = "wf") {
    auto request = start_order();
    request.request.run_params.emplace().set("x", model::make_param(model::value{value}));
    request.request.bypass_cache = bypass;
    REQUIRE(start_with(request, id));
  }

  void compute(const run_at& of) { done("a", of, fmt::format(R"({{"by": {}}})", of.instance)); }

  /// `HIT 1` with the instance that has computed the result, `WAITING`, or the reason of a miss.
  std::string lookup(const run_at& of) const {
    const auto cache = step_view("a", 0, of).at("cache").as_object();
    if (cache.at("status") == "MISS")
      return std::string{cache.at("reason").as_string()};
    CHECK_FALSE(has_job("a", of));
    return cache.at("status") == "HIT" ? "HIT " + step_param("a", "by", of) : "WAITING";
  }

  std::size_t entry_count() const {
    const auto page = views::cache_entries(reader(), {.workflow_id = "wf", .first = 1000});
    return page->at("elements").as_array().size();
  }

  void pretend_entry_count(std::int64_t count) {
    auto& shard = rows_of_shard(shard_of(workflow_entity("wf"), options().shards));
    const auto key = cache_row_prefix("wf", cache_row::usage).key;
    auto usage = read_row<cache_usage>(shard, key).value().value();
    usage.entry_count = count;
    shard.items[key] = model::encode(usage);
  }

  void pass_slowly(int minutes) {
    for (; minutes > 0; --minutes)
      pass(60);
  }
};

std::string blob_output(int instance, char content) {
  return fmt::format(R"({{"by": {0}, "ref": "tutti-blob:{{\"workflow_id\":\"wf\",)"
                     R"(\"instance_id\":{0},\"sha256\":\"{1}\",\"size\":9}}"}})",
                     instance, std::string(64, content));
}

} // namespace

TEST_CASE("a cached step reuses a result until an input changes or the result expires") {
  cache_world w;
  w.push_cached();
  CHECK(w.lookup(w.start()) == "no result has been stored yet");
  w.compute(1);
  CHECK(w.lookup(w.start()) == "HIT 1");
  CHECK(w.run(2) == "SUCCEEDED");
  w.start_on("two");
  CHECK(w.lookup(3) == "changed since run 1: workflow parameter x");
  w.push_cached("script: other, cache: 1h");
  CHECK(w.lookup(w.start()) == "changed since run 1: parameter script");
  w.push_cached("script: work, cache: 2h, timeout: 5h");
  w.pass(3599);
  CHECK(w.lookup(w.start()) == "HIT 1");
  w.pass(2);
  CHECK(w.entry_count() == 0);
  CHECK(w.lookup(w.start()) == "the result has expired");
  w.compute(6);
  w.pass(61);
  w.push_cached("script: work, cache: 1min");
  CHECK(w.lookup(w.start()) == "the result has expired");
}

TEST_CASE("a cached job gets only the params that are in its key") {
  cache_world w;
  w.push_cached("script: 'work $TARGET_RUN_DATE_ISO', cache: {ttl: 7d, inputs: []}");
  w.start();
  const auto variables = w.jobs.begin()->second.env;
  CHECK(variables.contains("TARGET_RUN_DATE_ISO"));
  CHECK_FALSE(variables.contains("RUN_TS"));
  CHECK_FALSE(variables.contains("x"));
  w.compute(1);
  w.start_on("two");
  CHECK(w.lookup(2) == "HIT 1");
  w.pass(86'400);
  CHECK(w.lookup(w.start()).ends_with("TARGET_RUN_DATE_ISO"));
  w.push_cached("script: work, cache: {ttl: 7d, inputs: [typo]}");
  CHECK(w.step_tells("a", "cache.inputs has [typo]", w.start()));
}

TEST_CASE("a waiting run takes over a cache key after a failure or a stop") {
  cache_world w;
  w.push_cached("script: work, cache: 1h, retry: {errors: 1, backoff: 60s}");
  w.starts(5);
  w.stop(2);
  w.user_error("a", 1);
  CHECK(w.has_job("a", 3));
  CHECK(w.lookup(4) == "WAITING");
  w.stop(3);
  CHECK(w.lookup(5) == "WAITING");
  w.compute(4);
  CHECK(w.lookup(5) == "HIT 4");
  w.pass(61);
  CHECK(w.step_param("a", "by", 1) == "4");
  CHECK(w.runs(5) == "SUCCEEDED STOPPED STOPPED SUCCEEDED SUCCEEDED");
}

TEST_CASE("more iterations than a claim lists wait for one computation") {
  cache_world w;
  w.push_jobs("foreach: {id: each, concurrency: 110, ranges: {i: {to: 110}}, jobs: [job: {id: a, "
              "type: shell, script: work, cache: {ttl: 1h, inputs: []}}]}");
  w.start();
  w.compute(w.iteration("each", 1));
  w.pass(5);
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.lookup(w.iteration("each", 110)) == "HIT 1");
}

TEST_CASE("a result that was being computed during a clear is not cached") {
  cache_world w;
  w.push_cached();
  w.starts(3);
  CHECK_FALSE(w.ask(workflow_entity("wf"), clear_cache{"b"}));
  for (const auto instance : {1, 2}) {
    CHECK(w.ask(workflow_entity("wf"), clear_cache{instance == 1 ? "a" : ""}));
    w.compute(instance);
    CHECK(w.entry_count() == 0);
  }
  w.compute(3);
  CHECK(w.lookup(w.start()) == "HIT 3");
  CHECK(w.ask(workflow_entity("wf"), clear_cache{}));
  CHECK(w.lookup(w.start()) == "the cache was cleared");
}

TEST_CASE("a bypass, also of a parent, and the restart of a step replace the cached result") {
  cache_world w;
  w.push_cached();
  w.starts(2);
  w.start_on("one", true);
  w.compute(3);
  w.compute(1);
  CHECK(w.lookup(2) == "HIT 3");
  w.restart(run_policy::restart_from_beginning, 1);
  CHECK(w.lookup(1) == "HIT 3");
  w.restart_step("a", 2);
  CHECK(w.lookup(2) == "the step was restarted");
  w.compute(2);
  CHECK(w.lookup(w.start()) == "HIT 2");
  w.push("jobs: [subworkflow: {id: c, workflow_id: wf}]", {.workflow = "parent"});
  w.start_on("one", true, "parent");
  CHECK(w.lookup(5) == "the run bypasses the cache");
  w.stop({1, 0, "parent"});
  w.restart(run_policy::restart_from_incomplete, {1, 0, "parent"});
  CHECK(w.lookup(5) == "the run bypasses the cache");
}

TEST_CASE("blobs count by content, and skips and the blobs of other instances are not cached") {
  cache_world w;
  w.push_jobs("job: {id: up, type: shell, script: up, transition: [a]}, "
              "job: {id: a, type: shell, script: work, cache: 1h, params: {data: '${up__ref}'}}");
  w.starts(5);
  w.done("up", 1, blob_output(1, 'a'));
  w.done("a", 1, R"({"tutti_outcome": {"status": "skipped"}})");
  w.done("up", 2, blob_output(2, 'a'));
  w.done("a", 2, blob_output(1, 'c'));
  CHECK(w.entry_count() == 0);
  w.done("up", 3, blob_output(3, 'a'));
  w.compute(3);
  w.done("up", 4, blob_output(4, 'a'));
  CHECK(w.lookup(4) == "HIT 3");
  w.done("up", 5, blob_output(5, 'b'));
  CHECK(w.lookup(5) == "changed since run 3: parameter data");
}

TEST_CASE(
  "retention keeps an instance for its cached result, and for the runs that use its blobs") {
  cache_world w;
  w.push_jobs("job: {id: a, type: shell, script: work, cache: 10min, transition: [b]}, "
              "job: {id: b, type: shell, script: read}",
              "retention: {max_age: 10s}\n");
  w.start();
  w.done("a", 1, blob_output(1, 'a'));
  w.done("b", 1);
  w.pass_slowly(9);
  CHECK(w.lookup(w.start()) == "HIT 1");
  w.pass_slowly(30);
  CHECK(w.entry_count() == 0);
  CHECK(w.run(1) == "SUCCEEDED");
  w.done("b", 2);
  w.pass_slowly(90);
  CHECK(w.runs(2) == "NC NC");
}

TEST_CASE("a cache with the most entries evicts the one that expires first") {
  cache_world w;
  w.push_cached();
  w.compute(w.start());
  w.pretend_entry_count(cache_entries_max - 1);
  for (const auto instance : {2, 3}) {
    w.pass(1);
    w.start_on(std::to_string(instance));
    w.compute(instance);
    CHECK(w.entry_count() == 2);
  }
  w.start_on("2");
  CHECK(w.lookup(4) == "HIT 2");
  CHECK(w.has_job("a", w.start()));
}

TEST_CASE("a deleted workflow leaves no cached result") {
  cache_world w;
  w.push_cached();
  w.compute(w.start());
  REQUIRE(w.ask(workflow_entity("wf"), delete_workflow{}));
  w.pass_slowly(10);
  w.push_cached();
  CHECK(w.lookup(w.start()) == "no result has been stored yet");
}

TEST_CASE("an ignored argument is not in the cache key") {
  cache_world w;
  const auto push = [&](std::string_view args, std::string_view ignored) {
    w.push_jobs(fmt::format("job: {{id: a, python: {{function: 'm:f', args: {{{}}}}}, "
                            "container: {{image: i}}, cache: {{ttl: 1h, ignore: [{}]}}}}",
                            args, ignored));
  };
  push("rows: 1, threads: 1", "threads");
  w.compute(w.start());
  push("rows: 1, threads: 8", "threads");
  CHECK(w.lookup(w.start()) == "HIT 1");
  push("rows: 2, threads: 8", "threads");
  CHECK(w.lookup(w.start()).ends_with(": argument rows"));
  push("rows: 1", "");
  CHECK(w.lookup(w.start()).ends_with(": argument threads"));
  push("rows: 3", "treads");
  CHECK_FALSE(w.has_job("a", w.start()));
}
