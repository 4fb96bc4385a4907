#include "test/scenario/support/recording_world.hpp"

/// Which finished work a restart keeps, and which it repeats because that work is outdated.
namespace tutti::scenario {

namespace {

const std::string source_job = "job: {id: a, type: noop, params: {v: old}}, ";
const std::string unique_param = "scratch: '${v@a}/${step_instance_uuid}'";

std::string word_job(const std::string& id, const std::string& word, const std::string& keys = {}) {
  return fmt::format("job: {{id: {}, type: shell, command: work, retry: {{errors: 0}}, params: "
                     "{{word: '{}'}}, {}}}, ",
                     id, word, keys);
}

std::string loop_around(const std::string& jobs, const std::string& params = {},
                        const std::string& values = "x: [1, 2]") {
  return fmt::format("foreach: {{id: l, max_failures: all, dag: sequential, params: {{{}}}, "
                     "loop_params: {{{}}}, jobs: [{}]}}, ",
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
    return take_values();
  }

  /// `REASON: MESSAGE` for a step in the plan of the restart, or the error of the restart.
  doctest::String planned(const std::string& step_id, const restart_arguments& args) {
    const auto action = plan_restart(args);
    if (!action)
      return action.error().message.c_str();
    const auto& steps = action->plan->run->steps;
    const auto step = std::ranges::find(steps, step_id, &engine::planned_step::step_id);
    return fmt::format("{}: {}", step->reason, step->message).c_str();
  }

  /// Stores the end of a zip archive with these names and one-letter checksums. Returns the param.
  std::string upload(const std::map<std::string, char>& files) {
    std::string bytes;
    for (const auto& [name, checksum] : files) {
      auto header = std::string{"PK\x01\x02"}.append(42, '\0');
      header[16] = checksum;
      header[28] = static_cast<char>(name.size());
      bytes += header + name;
    }
    auto end = std::string{"PK\x05\x06"}.append(18, '\0');
    end[12] = static_cast<char>(bytes.size());
    bytes += end;
    const auto digest = fmt::format("{:064x}", engine::stable_hash(bytes));
    REQUIRE(ask(engine::workflow_entity("wf"),
                engine::put_blob_rows{{"wf"}, digest, std::ssize(bytes), 0, bytes}));
    return "bundle: 'blob:sha256:" + digest + "'";
  }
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

TEST_CASE("a new param repeats the shell steps and their successors, and the plan says why") {
  word_world w{"last"};
  w.push_jobs("job: {id: idle, type: noop}, " + word_job("s", "first")
                + "job: {id: n, type: noop}, " + word_job("t", "last"),
              "region: old");
  w.start();
  const restart_arguments change{.params = new_value("region")};
  CHECK(w.planned("idle", change) == "complete: Its result is kept.");
  CHECK(w.planned("s", change)
        == "params_changed: It runs again, because the params [region] have changed.");
  CHECK(w.planned("n", change) == "upstream_runs: It follows step [s], which runs again.");
  CHECK(w.rerun(change) == "first last");
  CHECK(w.rerun(change) == "last");
}

TEST_CASE("a step that the user keeps stays kept, and still delays the steps after it") {
  word_world w{"last"};
  w.push_jobs(word_job("a", "first") + word_job("b", "second") + word_job("c", "last"), "t: old");
  w.start();
  CHECK(w.rerun({.params = new_value("t"), .keep = {"a", "b"}}) == "last");
  CHECK(w.rerun() == "last");
  CHECK(w.rerun({.step = "a", .keep = {"b"}}) == "first last");
  w.fails = [](const std::string& word) { return word == "first"; };
  CHECK(w.rerun({.step = "a", .keep = {"b"}}) == "first");
}

TEST_CASE("a restart rejects a kept step that it cannot keep") {
  word_world w{"first"};
  w.push_jobs(word_job("a", "first") + "job: {id: ok, approval: {prompt: Continue}}");
  w.start();
  CHECK(w.planned("a", {.keep = {"b"}}) == doctest::Contains("has no such step"));
  CHECK(w.planned("a", {.keep = {"ok"}}) == doctest::Contains("an approval"));
  CHECK(w.planned("a", {.step = "a", .keep = {"a"}}) == doctest::Contains("names it"));
  CHECK(w.planned("a", {.from_beginning = true, .keep = {"a"}})
        == doctest::Contains("keeps nothing"));
}

TEST_CASE("a fix of the failed step, and new retries or memory, repeat no finished step") {
  word_world w{"broken"};
  w.push_jobs(word_job("a", "first") + word_job("b", "broken"));
  w.start();
  w.push_jobs(word_job("a", "first", "timeout: 1h, job_memory_mb: 10, description: Loads")
              + word_job("b", "fixed"));
  CHECK(w.rerun({.version = "latest"}) == "fixed");
}

TEST_CASE("a finished step runs again if a file that it can read has changed") {
  word_world w{"last"};
  const auto restart_with = [&](const std::map<std::string, char>& files) {
    const auto bundle = w.upload(files);
    w.push_jobs(word_job("a", "first", bundle) + word_job("b", "last", bundle));
    return restart_arguments{.version = "latest"};
  };
  restart_with({{"amount.txt", 'a'}, {".tutti/lib/sdk.py", 'a'}});
  w.start();
  CHECK(w.rerun(restart_with({{"amount.txt", 'a'}, {".tutti/lib/sdk.py", 'b'}})) == "last");
  const auto corrected = restart_with({{"amount.txt", 'b'}});
  CHECK(w.planned("a", corrected)
        == "files_changed: It runs again, because the file [amount.txt] has changed.");
  CHECK(w.rerun(corrected) == "first last");
  CHECK(w.rerun() == "last");
  CHECK(w.rerun({.changed_files = {"rates.csv"}}) == "first last");
}

TEST_CASE("the child of a finished iteration runs again for a new param") {
  word_world w{"2old"};
  w.push_jobs(loop_around(w.call_child(word_job("s", "$x$t"), "x: 0, t: none")), "t: old");
  w.start();
  CHECK(w.rerun({.params = new_value("t")}) == "1new 2new");
}

TEST_CASE("finished iterations run a new step, and nothing before it") {
  word_world w{"2"};
  w.push_jobs(loop_around(word_job("s", "$x")));
  w.start();
  w.fails = [](const std::string&) { return false; };
  w.push_jobs(loop_around(word_job("s", "$x") + word_job("t", "new$x")));
  CHECK(w.rerun({.version = "latest"}) == "2 new1 new2");
}

TEST_CASE("finished iterations repeat only an edited step, unless the user keeps the loop") {
  word_world w{"old2"};
  const auto push_with = [&](const std::string& code) {
    w.push_jobs(loop_around(word_job("s", "$x") + word_job("t", code + "$x")));
  };
  push_with("old");
  w.start();
  push_with("new");
  CHECK(w.rerun({.version = "latest", .keep = {"l"}}) == "new2");
  push_with("third");
  CHECK(w.rerun({.version = "latest"}) == "third1 third2");
}

TEST_CASE("a finished subworkflow runs again if the version that it calls has other work") {
  word_world w{"last"};
  w.push_jobs(w.call_child(word_job("s", "old"), "") + ", " + word_job("t", "last"));
  w.start();
  w.pass(1);
  w.call_child(word_job("s", "old"), "");
  CHECK(w.rerun({.version = "latest"}) == "last");
  w.pass(1);
  w.call_child(word_job("s", "new"), "");
  CHECK(w.rerun({.version = "latest"}) == "last new");
  w.pass(1);
  REQUIRE(w.ask(engine::workflow_entity("child"),
                engine::change_activation{.version = "1", .caller = "ana"}));
  CHECK(w.rerun({.version = "latest"}) == "last old");
}

TEST_CASE("a finished step chooses its branch again by a new condition") {
  word_world w{"small"};
  const auto push_with = [&](const std::string& condition) {
    w.push("jobs: [job: {id: a, type: noop, transition: ['IF " + condition
           + " THEN big', 'OTHERWISE small']}, " + word_job("big", "big")
           + word_job("small", "small") + "]");
  };
  push_with("1 > 2");
  w.start();
  push_with("1 < 2");
  CHECK(w.rerun({.version = "latest"}) == "big");
}

TEST_CASE("params for one step are rejected if a part of its work would get the old value") {
  word_world w{"/old"};
  w.push_jobs(loop_around(word_job("s", "$t")) + word_job("a", "$path"), "t: old, path: /$t");
  w.start();
  CHECK(w.planned("a", {.step = "a", .params = new_value("t")})
        == doctest::Contains("it reads [path]"));
  CHECK(w.planned("l", {.step = "l", .params = new_value("t")})
        == doctest::Contains("only the params that it defines"));
}

} // namespace tutti::scenario
