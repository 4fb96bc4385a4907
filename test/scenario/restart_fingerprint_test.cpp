#include "runtime/engine/rules/params/changed_params.hpp"
#include "test/scenario/support/world.hpp"

#include <random>
#include <set>

// With fingerprints, a restart in a new version keeps a result only for the same call.

using namespace tutti;
using namespace tutti::scenario;

namespace {

std::string in_order(const std::string& jobs) {
  return "\n    dag: sequential\n    jobs: [" + jobs + "]";
}

std::string job(const std::string& id, const std::string& fingerprint, const std::string& keys = {},
                const std::string& params = {}) {
  return "job: {id: " + id + ", type: shell, command: work, params: {"
         + (fingerprint.empty() ? "" : "tutti_fingerprint: '" + fingerprint + "', ") + params
         + "}, " + keys + "}, ";
}

std::string loop_job(const std::string& values, const std::string& fingerprint,
                     const std::string& body) {
  return "foreach: {id: f, concurrency: 1, params: {tutti_fingerprint: " + fingerprint
         + "}, loop_params: {'!x<array<string>>': \"'" + values + "'.split(',')\"}, jobs: [" + body
         + "]}, ";
}

std::vector<std::string> restart_in(world& w, const std::string& jobs) {
  w.push(in_order(jobs));
  engine::restart_instance request;
  request.version = engine::restart_version{.name = "latest"};
  const auto response = w.restart_with(request);
  REQUIRE(response);
  return response->warnings;
}

/// Completes `load` and fails `publish`.
void fail_after_load(world& w, const std::string& load) {
  w.push(in_order(load + job("publish", "p")));
  w.start();
  w.done("load");
  w.kill_step("publish");
  REQUIRE(w.run() == "FAILED");
}

/// Completes the loop over `a,b` and fails `publish`.
void fail_after_loop(world& w) {
  w.push(in_order(loop_job("a,b", "body", job("s", "s:old")) + job("publish", "p")));
  w.start();
  w.done("s", w.iteration("f", 1));
  w.done("s", w.iteration("f", 2));
  w.kill_step("publish");
  REQUIRE(w.run() == "FAILED");
}

/// A random graph of calls, of which version 2 replaces or renumbers some. `publish` follows all.
struct edited_calls {
  static constexpr std::size_t count = 6;
  enum class edit : std::uint8_t {
    replaced,
    renumbered,
    new_code,
    none
  };

  explicit edited_calls(unsigned seed) {
    std::mt19937 random{seed};
    for (std::size_t at = 0; at < count; ++at) {
      edits.push_back(static_cast<edit>(std::min<std::uint64_t>(random() % 8, 3)));
      for (std::size_t parent = 0; parent < at; ++parent)
        if (random() % 3 == 0)
          edges.emplace(parent, at);
    }
  }

  std::string id(std::size_t at, bool is_new) const {
    return (is_new && edits[at] == edit::renumbered ? "t" : "s") + std::to_string(at);
  }

  std::string definition(bool is_new) const {
    std::string jobs;
    std::string dag;
    for (std::size_t at = 0; at < count; ++at) {
      const auto change = is_new ? edits[at] : edit::none;
      const std::string call = change == edit::replaced ? "other" : "call";
      jobs += job(id(at, is_new), call + (change == edit::new_code ? ":new" : ":old"));
      dag += id(at, is_new) + ": [";
      for (auto child = at + 1; child < count; ++child)
        if (edges.contains({at, child}))
          dag += id(child, is_new) + ", ";
      dag += "publish], ";
    }
    return "\n    dag: {" + dag + "}\n    jobs: [" + jobs + job("publish", "p") + "]";
  }

  std::vector<bool> outdated() const {
    std::vector<bool> out(count);
    for (std::size_t at = 0; at < count; ++at)
      out[at] = edits[at] != edit::none;
    for (const auto& [parent, child] : edges)
      out[child] = out[child] || out[parent];
    return out;
  }

  std::vector<edit> edits;
  std::set<std::pair<std::size_t, std::size_t>> edges;
};

} // namespace

TEST_CASE("a new version repeats exactly the edited calls and the steps downstream of them") {
  for (unsigned seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    const edited_calls calls{seed};
    world w;
    w.push(calls.definition(false));
    w.start();
    for (std::size_t at = 0; at < edited_calls::count; ++at)
      w.done(calls.id(at, false));
    w.kill_step("publish");
    w.push(calls.definition(true));
    engine::restart_instance request;
    request.version = engine::restart_version{.name = "latest"};
    REQUIRE(w.restart_with(request));
    const auto outdated = calls.outdated();
    for (std::size_t at = 0; at < edited_calls::count; ++at) {
      const auto id = calls.id(at, true);
      CAPTURE(id);
      const bool is_outdated = outdated[at];
      REQUIRE(w.has_job(id) == is_outdated);
      if (!is_outdated)
        continue;
      CHECK(!w.has_job("publish"));
      w.done(id);
    }
    w.done("publish");
    CHECK(w.run() == "SUCCEEDED");
  }
}

TEST_CASE("a completed step runs again if its ID now stands for another call") {
  world w;
  fail_after_load(w, job("load", "orders:code"));
  const auto warnings = restart_in(w, job("load", "users:code") + job("publish", "p"));
  REQUIRE(warnings.size() == 1);
  CHECK(warnings.front().starts_with("In version 2, the steps [load] call another function"));
  CHECK(!w.has_job("publish"));
  w.done("load");
  w.done("publish");
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("the same call keeps its result unless its own code has changed") {
  world w;
  fail_after_load(w, job("load", "orders:code", {}, "python: one"));
  CHECK(restart_in(w, job("load", "orders:code", {}, "python: two") + job("publish", "p")).empty());
  w.kill_step("publish");
  const auto warnings = restart_in(w, job("load", "orders:fixed") + job("publish", "p"));
  REQUIRE(warnings.size() == 1);
  CHECK(warnings.front().ends_with("Step [load] runs again, because its code has changed."));
  CHECK(w.has_job("load"));
}

TEST_CASE("a new default repeats the calls that read it, and those after them") {
  const auto with_default = [](const std::string& table) {
    return "\n    params: {table: " + table + "}"
           + in_order(job("other", "o", {}, "python: call") + job("load", "l", {}, "source: $table")
                      + job("clean", "c") + job("publish", "p"));
  };
  const auto steps_after = [&](const std::string& table) {
    world w;
    w.push(with_default("orders"));
    w.start();
    for (const auto* step : {"other", "load", "clean"})
      w.done(step);
    w.kill_step("publish");
    w.push(with_default(table));
    engine::restart_instance request;
    request.version = engine::restart_version{.name = "latest"};
    REQUIRE(w.restart_with(request));
    std::string repeated;
    for (const auto* step : {"other", "load", "clean", "publish"})
      if (w.has_job(step)) {
        repeated.append(step).append(" ");
        w.done(step);
      }
    CHECK(w.run() == "SUCCEEDED");
    return repeated;
  };
  CHECK(steps_after("users") == "load clean publish ");
  CHECK(steps_after("orders") == "publish ");
}

TEST_CASE("the steps after a renumbered call run again") {
  world w;
  w.push(in_order(job("create", "c") + job("load", "l") + job("publish", "p")));
  w.start();
  w.done("create");
  w.done("load");
  w.kill_step("publish");
  restart_in(w, job("create_2", "c") + job("load", "l") + job("publish", "p"));
  w.done("create_2");
  CHECK(!w.has_job("publish"));
  w.done("load");
  CHECK(w.has_job("publish"));
}

TEST_CASE("an incomplete loop starts over after a repeated call, also in a later restart") {
  world w;
  const auto loop = loop_job("a,b", "body", job("s", "s"));
  w.push(in_order(job("create", "c") + loop));
  w.start();
  w.done("create");
  w.done("s", w.iteration("f", 1));
  w.kill_step("s", w.iteration("f", 2));
  restart_in(w, job("create_2", "c") + loop);
  w.kill_step("create_2");
  w.restart(run_policy::restart_from_incomplete);
  w.done("create_2");
  CHECK(w.has_job("s", w.iteration("f", 1)));
}

TEST_CASE("a step with a fingerprint in only one of the versions runs again") {
  world w;
  fail_after_load(w, job("load", ""));
  restart_in(w, job("load", "users:code") + job("publish", "p"));
  CHECK(w.has_job("load"));
}

TEST_CASE("a completed loop with other values runs again") {
  world w;
  fail_after_loop(w);
  restart_in(w, loop_job("a,c", "body", job("s", "s:old")) + job("publish", "p"));
  CHECK(!w.has_job("publish"));
  w.done("s", w.iteration("f", 1));
  w.done("s", w.iteration("f", 2));
  CHECK(w.has_job("publish"));
}

TEST_CASE("an incomplete loop with the same code keeps the iterations that have the same values") {
  world w;
  w.push(in_order(loop_job("a,b", "body", job("s", "s:old")) + job("publish", "p")));
  w.start();
  w.done("s", w.iteration("f", 1));
  w.kill_step("s", w.iteration("f", 2));
  restart_in(w, loop_job("a,c", "body", job("s", "s:old")) + job("publish", "p"));
  CHECK(!w.has_job("s", w.iteration("f", 1)));
  w.done("s", w.iteration("f", 2));
  CHECK(w.has_job("publish"));
}

TEST_CASE("a completed loop whose body makes other calls runs from the beginning") {
  world w;
  fail_after_loop(w);
  restart_in(w, loop_job("a,b", "other", job("s", "t:old")) + job("publish", "p"));
  w.done("s", w.iteration("f", 1));
  CHECK(!w.has_job("publish"));
  w.done("s", w.iteration("f", 2));
  CHECK(w.has_job("publish"));
}

TEST_CASE("a generated step is evaluated again for other params, and its readers run again") {
  world w;
  w.push(R"(params: {n: 1}
dag: sequential
jobs: [job: {id: name, type: noop, generated: true, params: {tutti_fingerprint: a, value: t$n}},
       job: {id: load, type: shell, command: work, params: {table: $name__value}},
       job: {id: publish, type: shell, command: work}])");
  w.start();
  w.done("load");
  w.kill_step("publish");
  w.restart(run_policy::restart_from_incomplete, {}, R"({"n": {"value": 2, "type": "LONG"}})");
  CHECK(w.step_param("load", "table") == R"("t2")");
}

TEST_CASE("an added exact form is another input only if it is not empty") {
  const auto with = [](const std::string& name, const std::string& text) {
    model::param value;
    value.literal = value.evaluated_result = model::value{text};
    model::param_map values;
    values.set(name, value);
    return values;
  };
  CHECK(!engine::inputs_differ({}, with("tutti_exact_at", "")));
  CHECK(engine::changed_values({}, with("tutti_exact_at", "")).empty());
  CHECK(engine::inputs_differ({}, with("tutti_exact_at", "zone")));
  CHECK(engine::inputs_differ(with("tutti_exact_at", "zone"), with("tutti_exact_at", "")));
  CHECK(engine::inputs_differ({}, with("at", "")));
}
