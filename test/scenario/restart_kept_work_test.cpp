#include "test/scenario/support/recording_world.hpp"

/// Which finished work of loops and subworkflows a restart keeps, and when it warns about it.
namespace tutti::scenario {

namespace {

const std::string source_job = "job: {id: a, type: noop, params: {v: old}}, ";
const std::string unique_param = "scratch: '${v@a}/${step_instance_uuid}'";

std::string word_job(const std::string& id, const std::string& word) {
  return fmt::format(
    "job: {{id: {}, type: shell, command: work, retry: {{errors: 0}}, params: {{word: '{}'}}}}, ",
    id, word);
}

std::string loop_around(const std::string& jobs, const std::string& params = {},
                        const std::string& values = "x: [1, 2]") {
  return fmt::format(
    "foreach: {{id: l, max_failures: all, params: {{{}}}, loop_params: {{{}}}, jobs: [{}]}}, ",
    params, values, jobs);
}

std::string new_value(const std::string& name) {
  return fmt::format(R"({{"{}": {{"type": "STRING", "value": "new"}}}})", name);
}

/// Each job records its param `word`, and one word fails.
class word_world : public recording_world {
public:
  explicit word_world(const std::string& failing_word) : recording_world("word") {
    fails = [failing_word](const std::string& word) { return word == failing_word; };
  }

  void push_jobs(const std::string& list, const std::string& params = {},
                 const std::string& id = "wf") {
    push(fmt::format("params: {{{}}}\ndag: sequential\njobs: [{}]", params, list),
         {.workflow = id});
  }

  /// Pushes the workflow `child`, and returns a step that calls it.
  std::string call_child(const std::string& list, const std::string& params,
                         const std::string& step_params = {}) {
    push_jobs(list, params, "child");
    return "subworkflow: {id: c, workflow_id: child, params: {" + step_params + "}}";
  }

  /// The words of the jobs that the restart runs.
  std::string rerun(const restart_arguments& args = {}) {
    take_values();
    const auto response = restart_by(args);
    REQUIRE_MESSAGE(response, (response ? std::string{} : response.error().message));
    warnings = fmt::to_string(fmt::join(response->warnings, "\n")).c_str();
    return take_values();
  }

  doctest::String warnings; ///< of the last restart
};

} // namespace

TEST_CASE("a loop keeps its iterations although one of its params differs in each attempt") {
  word_world w{"2"};
  w.push_jobs(source_job + loop_around(word_job("s", "$x"), unique_param));
  w.start();
  CHECK(w.rerun() == "2");
  CHECK(w.rerun({.from_beginning = true}) == "1 2");
}

TEST_CASE("a child with a param that differs in each attempt starts over only for a new input") {
  word_world w{"second"};
  w.push_jobs(source_job
              + w.call_child(word_job("s", "first") + word_job("t", "second"), "scratch: none",
                             unique_param));
  w.start();
  CHECK(w.rerun() == "second");
  CHECK(w.rerun({.step = "a", .params = new_value("v")}) == "first second");
}

TEST_CASE("a loop starts over for a new output of a step whose name it computes") {
  word_world w{"2old"};
  w.push_jobs(
    source_job + loop_around(word_job("s", "$x$t"), R"~('!t': "params.getFromStep(source, 'v')")~"),
    "source: a");
  w.start();
  CHECK(w.rerun({.step = "a", .params = new_value("v")}) == "1new 2new");
}

TEST_CASE("a new value of a param with a hyphen reaches loops and derived params") {
  word_world w{"2old"};
  w.push_jobs(loop_around(word_job("s", "$x$t"), R"('!t': "params['my-table']")")
                + word_job("last", "$path"),
              R"(my-table: old, '!path': "'/' + params['my-table']")");
  w.start();
  CHECK(w.rerun({.params = new_value("my-table")}) == "/new 1new 2new");
}

TEST_CASE("a new param of a loop repeats its iterations only if it hides another value") {
  word_world w{"2old"};
  const auto body = word_job("s", "$x$t");
  w.push_jobs(loop_around(body), "t: old");
  w.start();
  w.push_jobs(loop_around(body, "t: old, unused: 1"), "t: old");
  CHECK(w.rerun({.version = "latest"}) == "2old");
  w.push_jobs(loop_around(body), "t: old");
  w.rerun({.step = "l", .version = "latest", .from_beginning = true});
  w.push_jobs(loop_around(body, "t: new"), "t: old");
  CHECK(w.rerun({.version = "latest"}) == "1new 2new");
}

TEST_CASE("a loop starts over for a new value of a param that only its child reads") {
  for (const auto& [params, values] :
       {std::pair{"", "x: [1, 2]"},
        {"t: old", "'!x<array<long>>': 'Util.intsBetween(1, t.length(), 1)'"}}) {
    CAPTURE(values);
    word_world w{"2old"};
    const auto body = w.call_child(word_job("s", "$x$t"), "x: 0, t: old");
    w.push_jobs(loop_around(body, params, values));
    w.start();
    w.push_jobs(loop_around(body, "t: new", values));
    CHECK(w.rerun({.version = "latest"}) == "1new 2new");
  }
}

TEST_CASE("a restart warns that the child of a kept iteration has used the old param") {
  word_world w{"2old"};
  w.push_jobs(loop_around(w.call_child(word_job("s", "$x$t"), "x: 0, t: none")), "t: old");
  w.start();
  CHECK(w.rerun({.params = new_value("t")}) == "2new");
  CHECK(w.warnings == doctest::Contains("completed work of the steps [l]"));
}

TEST_CASE("a restart warns that kept iterations do not run a new step") {
  word_world w{"2"};
  w.push_jobs(loop_around(word_job("s", "$x")));
  w.start();
  w.fails = [](const std::string&) { return false; };
  w.push_jobs(loop_around(word_job("s", "$x") + word_job("t", "new$x")));
  CHECK(w.rerun({.version = "latest"}) == "2 new2");
  CHECK(w.warnings == doctest::Contains("adds steps to the loops [l]"));
}

TEST_CASE("a restart warns that kept iterations have the results of a step that has changed") {
  word_world w{"2"};
  w.push_jobs(loop_around(word_job("s", "$x")));
  w.start();
  w.push_jobs(loop_around(word_job("s", "new$x")));
  CHECK(w.rerun({.version = "latest"}) == "new2");
  CHECK(w.warnings == doctest::Contains("changes steps in the loops [l]"));
}

TEST_CASE("a restart warns that a kept step has chosen its branch by the old condition") {
  word_world w{"small"};
  const auto push_with = [&](const std::string& condition) {
    w.push("jobs: [job: {id: a, type: noop, transition: ['IF " + condition
           + " THEN big', 'OTHERWISE small']}, " + word_job("big", "big")
           + word_job("small", "small") + "]");
  };
  push_with("1 > 2");
  w.start();
  push_with("1 < 2");
  CHECK(w.rerun({.version = "latest"}) == "small");
  CHECK(w.warnings == doctest::Contains("changes the completed steps [a]"));
}

} // namespace tutti::scenario
