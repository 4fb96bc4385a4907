#include "runtime/dsl/template_reader.hpp"
#include "runtime/engine/rows/template_history.hpp"
#include "runtime/engine/rules/params/template_link.hpp"
#include "test/scenario/support/world.hpp"

#include <fmt/format.h>

#include <array>
#include <random>

/// Templates that have jobs.
namespace tutti::scenario {

using namespace engine;

namespace {

std::optional<model::step_type> type_of_call(std::string_view name, std::string_view /*version*/) {
  return model::parse_step_type(name) ? std::nullopt : std::optional{model::step_type::template_};
}

void store_jobs(world& w, const std::string& keys, const std::string& id = "t",
                const std::string& owner = "ana") {
  const auto read = dsl::read_template("tutti: 2\ntemplate: {id: " + id + ", " + keys + "}",
                                       type_of_call);
  REQUIRE_MESSAGE(read, (read ? "" : read.error().message));
  model::job_template stored{model::job_template_metadata{}, read->definition};
  stored.metadata->owner = model::user{owner, {}, false};
  REQUIRE(w.ask(template_entity(id), put_job_template{stored}));
}

/// The error of the link, or `pushed`.
std::string push_linked(world& w, const std::string& keys, const std::string& id = "wf") {
  auto read = dsl::read_workflow("tutti: 2\nworkflow: {id: " + id + ", owner: ana, " + keys + "}",
                                 type_of_call);
  REQUIRE_MESSAGE(read, (read ? "" : read.error().message));
  const auto rows = w.reader();
  if (const auto ok = link_templates(read->workflow,
                                     {views::templates_of(rows), w.language().get()});
      !ok)
    return ok.error().message;
  REQUIRE(w.ask(workflow_entity(id), push_definition{*read, {"ana", {}, false}}));
  return "pushed";
}

std::string one_call(const std::string& arguments = {}) {
  return "jobs: [job: {id: a, type: t, params: {" + arguments + "}}]";
}

void check_message(const std::string& text, std::string_view part) {
  INFO(text);
  CHECK(text.find(part) != std::string::npos);
}

run_at jobs_of_call(const world& w, const run_at& of = {}) {
  const auto loop = w.artifact("a", "maestro_while", of);
  return {1, loop.at("loop_run_id").to_number<std::int64_t>(),
          std::string{loop.at("loop_workflow_id").as_string()}};
}

std::string saying(const std::string& word) {
  return "outputs: {said: '${word@say}'}, dag: sequential, jobs: [job: {id: first, type: noop}, "
         "job: {id: say, type: shell, command: work, retry: {errors: 0}, params: {word: "
         + word + "}}]";
}

/// Jobs that compute, branch and fail depending on the params `n`, `word` and `items`.
std::string generated_jobs(std::mt19937& dice, int count) {
  const std::array values{"v: '$word-$n-$RUN_DATE'",         "'!v<long>': n * 3",
                          "'!v<array<long>>': items",        "'!v<long>': 6 / (n - 2)",
                          "'!v<boolean>': items.length > 1", "v: $label"};
  std::string jobs;
  for (auto at = 0; at < count; ++at) {
    std::string next;
    for (auto to = at + 1; to < count; ++to)
      if (to == at + 1 || dice() % 3 == 0)
        next += fmt::format("{}j{}, ", dice() % 4 == 0 ? "IF n > 1 THEN " : "", to);
    const auto value = at > 0 && dice() % 3 == 0 ? fmt::format("v: '${{v@j{}}}+'", at - 1)
                                                 : values.at(dice() % values.size());
    jobs += fmt::format("job: {{id: j{}, type: noop, params: {{{}}}, transition: [{}]{}}}, ", at,
                        value, next, dice() % 6 == 0 ? ", if: n != 3" : "");
  }
  return "jobs: [" + jobs + "]";
}

/// An argument, and the value that it stands for. The caller has other params of the same names.
struct generated_argument {
  const char* in_call;
  const char* in_place;
};

} // namespace

TEST_CASE("a call of a template equals its jobs written in place") {
  using choices = std::array<generated_argument, 4>;
  const choices numbers{
    {{"", "n: 1"}, {"n: 2,", "n: 2"}, {"n: $n,", "n: 3"}, {"'!n<long>': n + 2,", "n: 5"}}};
  const choices words{{{"", "word: own"},
                       {"word: 'a$$b',", "word: 'a$$b'"},
                       {"word: $label,", "word: outer"},
                       {"word: 7,", "word: '7'"}}};
  const choices lists{{{"", "items: [1]"},
                       {"items: [4, 5]", "items: [4, 5]"},
                       {"items: $items", "items: [8, 9]"},
                       {"items: []", "items<array<long>>: []"}}};
  std::map<std::string, int> results;
  for (auto seed = 0U; seed < 60; ++seed) {
    std::mt19937 dice{seed};
    const auto count = static_cast<int>(1 + dice() % 4);
    const auto jobs = generated_jobs(dice, count);
    const std::array given{numbers.at(dice() % 4), words.at(dice() % 4), lists.at(dice() % 4)};
    const auto call = one_call(std::string{given[0].in_call} + given[1].in_call + given[2].in_call);
    INFO(seed, " ", jobs, " ", call);
    world w{seed % 2 == 0};
    const std::string keys = "params: {label: '<$word>', n: 1, word: own, items: [1]}, ";
    const auto whole = fmt::format("{}outputs: {{out: '${{v@j0}}'}}, {}", keys, jobs);
    // Some runs get the jobs from a revision after the push.
    store_jobs(w, seed % 3 == 0 ? keys + "jobs: [job: {id: old, type: noop}]" : whole);
    REQUIRE(push_linked(w, "params: {n: 3, word: other, label: outer, items: [8, 9]}, " + call)
            == "pushed");
    store_jobs(w, whole);
    REQUIRE(push_linked(w,
                        fmt::format("params: {{label: '<$word>', {}, {}, {}}}, {}",
                                    given[0].in_place, given[1].in_place, given[2].in_place, jobs),
                        "plain")
            == "pushed");
    const run_at plain{w.start("plain"), 0, "plain"};
    w.start();
    CHECK(w.run() == w.run(plain));
    REQUIRE(w.steps(jobs_of_call(w)) == w.steps(plain));
    ++results[w.run()];
    for (auto at = 0; at < count; ++at) {
      const auto id = fmt::format("j{}", at);
      if (w.steps(plain).find(id + "#1 SUCCEEDED") == std::string::npos)
        continue;
      CHECK(w.step_param(id, "v", jobs_of_call(w)) == w.step_param(id, "v", plain));
      if (at == 0 && w.run() == "SUCCEEDED")
        CHECK(w.step_param("a", "out") == w.step_param(id, "v", plain));
    }
  }
  CHECK(results["SUCCEEDED"] > 30);
  CHECK(results["FAILED"] > 2);
}

TEST_CASE("a restart keeps the revision of a template, unless it names a version") {
  world w;
  store_jobs(w, saying("one"));
  push_linked(w, one_call());
  store_jobs(w, saying("two"));
  w.start();
  store_jobs(w, saying("three"));
  w.user_error("say", jobs_of_call(w));
  REQUIRE(w.restart() == "CREATED");
  CHECK(w.step_param("say", "word", jobs_of_call(w)) == "\"two\"");
  w.user_error("say", jobs_of_call(w));
  restart_instance request;
  request.version = restart_version{.name = "latest"};
  REQUIRE(w.restart_with(request));
  w.done("say", jobs_of_call(w));
  CHECK(w.steps(jobs_of_call(w)) == "say#1 SUCCEEDED");
  CHECK(w.step_param("a", "said") == "\"three\"");
}

TEST_CASE("the arguments of a call are checked at the push, and computed ones in the run") {
  world w;
  store_jobs(w, "param_schema: {days: {type: integer, minimum: 1}}, " + saying("x"));
  check_message(push_linked(w, one_call("day: 3")), "[day] is not declared");
  check_message(push_linked(w, one_call()), "[days] is required");
  check_message(push_linked(w, one_call("days: 0")), "invalid param [days]");
  check_message(push_linked(w, one_call("days: 1.5")), "expected a LONG");
  check_message(push_linked(w, "jobs: [job: {id: a, type: t, type_version: v9}]"),
                "[v9]: it does not");
  check_message(push_linked(w, "jobs: [job: {id: a, type: t, params: {days: 1}}, job: {id: b, "
                               "type: noop, params: {x: '${sad@a}'}}]"),
                "output [sad]");
  REQUIRE(push_linked(w, "params: {n: 0}, " + one_call("days: $n")) == "pushed");
  w.start();
  CHECK(w.run() == "FAILED");
  CHECK(w.step_tells("a", "invalid param [days]"));
}

TEST_CASE("a revision that does not fit a call fails its step before any job") {
  const std::array<std::pair<std::string, std::string>, 5> cases{
    {{"params: {age: 30}, " + saying("x"), "[days] is not declared"},
     {"params: {days: 1}, jobs: [job: {id: s, type: shell, command: x, env: {K: {secret: key}}}]",
      "now needs [run on secret:key]"},
     {"params: {days: 1}, jobs: [subworkflow: {id: s, workflow_id: pay}]",
      "now needs [run on workflow:pay]"},
     {"params: {days: 1}, jobs: [job: {id: again, type: t}]", "call themselves"},
     {"", "does not exist"}}};
  for (const auto& [keys, message] : cases) {
    world w{true};
    store_jobs(w, "params: {days: 30}, " + saying("x"));
    push_linked(w, one_call("days: 3650"));
    if (keys.empty())
      REQUIRE(w.ask(template_entity("t"), remove_job_template{}));
    else
      store_jobs(w, keys);
    w.start();
    CHECK(w.run() == "FAILED");
    CHECK(w.step_tells("a", message));
    CHECK(w.jobs.empty());
    store_jobs(w, "params: {days: 30}, " + saying("fixed"));
    REQUIRE(w.restart() == "CREATED");
    w.done("say", jobs_of_call(w));
    CHECK(w.step_param("a", "said") == "\"fixed\"");
  }
}

TEST_CASE("a template of another project gets only the credentials that the workflow passes") {
  world w;
  const std::string reads
    = "jobs: [job: {id: s, type: shell, command: x, env: {K: {secret: $key}}}]";
  store_jobs(w, "params: {key: fin/key}, " + reads, "t", "project:sales");
  check_message(push_linked(w, one_call(), "fin.wf"), "outside the template's project");
  CHECK(push_linked(w, one_call("key: fin/key"), "fin.wf") == "pushed");
  check_message(push_linked(w, one_call("key: $owner"), "fin.wf"), "without references");
  store_jobs(w, "params: {key: none}, " + reads, "inner");
  store_jobs(w, "params: {name: fin/key}, jobs: [job: {id: i, type: inner, params: {key: $name}}]",
             "t", "project:sales");
  check_message(push_linked(w, one_call(), "fin.wf"), "outside the template's project");
  CHECK(push_linked(w, one_call("name: fin/key"), "fin.wf") == "pushed");
}

TEST_CASE("the history of a template starts with the version of an older release, and is bounded") {
  world w;
  const auto history = [&] {
    return read_template_history(w.reader().of(template_entity("t")), "t", "default").value();
  };
  w.load_snapshot("protocol-5-template"); // One version of `t`.
  store_jobs(w, saying("new"));
  store_jobs(w, saying("new"));
  CHECK(history().size() == 2);
  for (auto count = 0; count < template_revisions_kept; ++count)
    store_jobs(w, saying(std::to_string(count)));
  REQUIRE(w.ask(template_entity("t"), remove_job_template{}));
  CHECK(std::ssize(history()) == template_revisions_kept);
  CHECK(history().back().revision == 3);
}

} // namespace tutti::scenario
