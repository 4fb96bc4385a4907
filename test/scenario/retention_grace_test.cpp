#include "runtime/views/survey/survey.hpp"
#include "test/scenario/support/world.hpp"

/// A shortened retention is reported, recorded and delayed.
namespace tutti::scenario {

using namespace engine;

namespace {

constexpr std::int64_t grace_s = 1000;

void make_history(world& w, int instances) {
  w.options().retention_grace_ms = grace_s * 1000;
  w.push(one_noop());
  w.starts(instances);
  w.pass(10);
}

/// The number of instances that the response names; -1 if the change shortens nothing.
std::int64_t set_retention(world& w, const std::string& json, bool skip_grace = false) {
  change_properties change;
  change.author.name = "tester";
  change.skip_retention_grace = skip_grace;
  change.request.properties
    = model::parse_json<model::properties>(R"({"retention":)" + json + "}").value();
  const auto response = w.ask(workflow_entity("wf"), std::move(change));
  REQUIRE(response);
  const auto& report = std::get<properties_changed>(*response).retention;
  return report ? report->instances : -1;
}

std::size_t attention_count(const world& w) {
  return views::survey::attention(w.reader(), {})->at("elements").as_array().size();
}

} // namespace

TEST_CASE("a shortened retention removes nothing before the grace period ends") {
  world w;
  make_history(w, 5);
  CHECK(set_retention(w, R"({"max_age":30,"min_runs":2})") == 3);
  w.pass(grace_s - 1);
  CHECK(w.rows_of('S') == 5);
  CHECK(attention_count(w) == 1);
  w.pass(10);
  CHECK(w.rows_of('S') == 2);
  CHECK(attention_count(w) == 0);
}

TEST_CASE("a shortened retention can be undone during the grace period") {
  world w;
  make_history(w, 5);
  CHECK(set_retention(w, R"({"max_runs":1})") == 4);
  w.pass(grace_s - 1);
  CHECK(set_retention(w, "{}") == -1);
  CHECK(attention_count(w) == 0);
  w.pass(2 * grace_s);
  CHECK(w.rows_of('S') == 5);
}

TEST_CASE("only a further shortening of retention restarts the grace period") {
  world w;
  make_history(w, 5);
  set_retention(w, R"({"max_runs":3})");
  w.pass(grace_s - 1);
  CHECK(set_retention(w, R"({"max_runs":1})") == 4);
  w.pass(grace_s - 1);
  CHECK(w.rows_of('S') == 5);
  CHECK(set_retention(w, R"({"max_runs":2})") == 3);
  w.pass(10);
  CHECK(w.rows_of('S') == 2);
}

TEST_CASE("the previous retention stays in force during the grace period, which can be skipped") {
  world w;
  w.options().retention = {.max_runs = 4};
  make_history(w, 4);
  set_retention(w, R"({"max_runs":1})");
  w.starts(2);
  w.pass(10);
  CHECK(w.rows_of('S') == 4);
  CHECK(set_retention(w, R"({"max_runs":1})", true) == 3);
  w.pass(10);
  CHECK(w.rows_of('S') == 1);
}

TEST_CASE("dropping a protection shortens the retention") {
  world w;
  w.options().retention_grace_ms = grace_s * 1000;
  w.push(one_job() + "\nretention: {max_age: 10s, keep_failed: forever, min_runs: 1}");
  w.starts(2);
  w.kill(1);
  w.done("a", 2);
  w.pass(100);
  CHECK(set_retention(w, R"({"max_age":"10s","min_runs":1})") == 1);
  CHECK(set_retention(w, R"({"max_age":"10s"})") == 2);
  CHECK(set_retention(w, R"({"max_age":"forever"})") == -1);
}

} // namespace tutti::scenario
