#include "test/scenario/support/world.hpp"
#include "test/scenario/support/yaml_format.hpp"

#include <map>

/// A value or a setting applies, or the run is rejected or fails.
namespace tutti::scenario {

namespace {

/// `CREATED`, or the message of the rejection. No param is marked as supplied by a user.
std::string start_with_params(world& w, const char* params) {
  auto order = w.start_order();
  order.request.run_params = model::from_json<model::param_map>(boost::json::parse(params)).value();
  const auto started = w.start_with(order);
  return started ? said(started) : started.error().message;
}

bool mentions(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

} // namespace

TEST_CASE("a validator checks the value of any start, except in Maestro's format") {
  const auto keys = "params: {keep: {type: LONG, value: 1, validator: param > 3}}\n" + one_noop();
  const auto* zero = R"({"keep": {"type": "LONG", "value": 0}})";
  world w;
  w.push(keys);
  CHECK(mentions(start_with_params(w, zero), "violates its validator"));
  CHECK(start_with_params(w, R"({"keep": {"type": "LONG", "value": 4}})") == "CREATED");
  CHECK(start_with_params(w, "{}") == "CREATED");
  const maestro_format lenient;
  w.push(keys);
  CHECK(start_with_params(w, zero) == "CREATED");
}

TEST_CASE("a validator checks the value that a step computes") {
  world w;
  w.push(one_noop("params: {n: {type: LONG, expression: 1 - 1, validator: param > 0}}"));
  w.start();
  CHECK(w.run() == "FAILED");
  CHECK(w.step_tells("a", "violates its validator"));
}

TEST_CASE("an argument that a subworkflow would ignore fails its call") {
  const auto* keys = "jobs: [subworkflow: {id: call, workflow_id: child, params: {regoin: us}}]";
  world w;
  w.push("params: {region: eu}\n" + one_noop(), {.workflow = "child"});
  w.push(keys);
  w.start();
  CHECK(w.run() == "FAILED");
  CHECK(w.step_tells("call", "regoin"));
  const maestro_format lenient;
  w.push(keys);
  w.start();
  CHECK(w.run(2) == "SUCCEEDED");
}

TEST_CASE("a start without an event needs the keys that a step reads") {
  const auto* day = R"({"day": {"type": "STRING", "value": "20230102"}})";
  const std::string trigger = "start_on: {landed: {day: $day, path: $file}}\n";
  const std::string sample = "params: {file: a_2023-01-01.csv}\n";
  const auto reader = one_noop("params: {input: $file}");
  world w;
  w.push(trigger + reader);
  CHECK(mentions(start_with_params(w, day), "no value for [file]"));
  w.push(sample + trigger + reader);
  CHECK(mentions(start_with_params(w, day), "not a file of that date"));
  w.push(sample + trigger + one_noop());
  CHECK(start_with_params(w, day) == "CREATED");
}

TEST_CASE("a default that hides a value of the event fails the run") {
  const std::string keyed = "start_on: {updated: {id: $company}}\n";
  const std::map<std::string, std::string> cases{
    {keyed + "params: {name: none}", "FAILED"},
    {keyed + "quiet_period: 3s\nparams: {name: none}", "FAILED"},
    {"start_on: {updated: {}}\nparams: {name: none}", "FAILED"},
    {keyed + "params: {name: acme, rows: 5, id: other, company: none}", "SUCCEEDED"},
    {"start_on: {updated: {id: $company, name: $name}}\nparams: {name: none}", "SUCCEEDED"}};
  for (const auto& entry : cases) {
    INFO(entry.first);
    world w;
    w.push(entry.first + "\n" + one_noop());
    w.announce("updated", R"({"id": "c1", "name": "acme", "rows": 5})");
    w.pass(5);
    CHECK(w.run() == entry.second);
  }
}

} // namespace tutti::scenario
