#include "runtime/dsl/script_files.hpp"
#include "runtime/dsl/strict/schema.hpp"
#include "test/unit/dsl/reading.hpp"

#include <boost/json/value.hpp>
#include <doctest/doctest.h>

#include <set>

using namespace tutti;

namespace {

std::string strict_jobs(std::string_view jobs) {
  return "tutti: 2\n" + test::jobs_with(jobs);
}

std::string strict_keys(std::string_view keys) {
  return "tutti: 2\n" + test::workflow_with(keys);
}

std::string only_mistake(const std::string& yaml) {
  const auto all = test::mistakes_of(yaml);
  REQUIRE(all.size() == 1);
  return all.front();
}

bool is_rejected_with(const std::string& yaml, std::string_view part) {
  const auto found = only_mistake(yaml);
  if (found.find(part) == std::string::npos)
    MESSAGE(found);
  return found.find(part) != std::string::npos;
}

std::string last_job_param(std::string_view jobs, std::string_view name) {
  const auto request = test::read_good(strict_jobs(jobs));
  const auto* param = request.workflow.steps.back().params->find(name);
  return param == nullptr ? "none" : model::to_text(model::to_json(*param).at("value"));
}

std::string strict_hints(const std::string& yaml) {
  std::vector<dsl::mistake> hints;
  REQUIRE(dsl::read_workflow(yaml, {}, &hints));
  std::string out;
  for (const auto& hint : hints)
    out += hint.message;
  return out;
}

/// Writes a document for each key of the schema, which has that key and those above it.
class key_documents {
public:
  struct document {
    std::string before;
    std::string key;
    std::string after;
  };

  std::vector<document> all;

  key_documents() { walk(dsl::strict::document_schema(), {}, {}); }

private:
  // NOLINTNEXTLINE(misc-no-recursion): each definition is entered once
  void walk(const boost::json::value& part, const std::string& before, const std::string& after) {
    const auto* schema = part.if_object();
    if (schema == nullptr)
      return;
    if (const auto* target = schema->if_contains("$ref")) {
      if (const std::string pointer{target->as_string()}; entered_.insert(pointer).second)
        walk(dsl::strict::document_schema().at_pointer(pointer.substr(1)), before, after);
      return;
    }
    if (const auto* choices = schema->if_contains("anyOf"))
      for (const auto& choice : choices->as_array())
        walk(choice, before, after);
    if (const auto* items = schema->if_contains("items"))
      walk(*items, before + "[", "]" + after);
    if (const auto* values = schema->if_contains("additionalProperties"))
      walk(*values, before + "{name: ", "}" + after);
    if (const auto* properties = schema->if_contains("properties"))
      for (const auto& property : properties->as_object()) {
        const std::string key = property.key();
        const auto open = before.empty() && key != "tutti" ? "{tutti: 2, " : before + "{";
        all.push_back({open, key, ": LONG}" + after});
        walk(property.value(), open + key + ": ", "}" + after);
      }
  }

  std::set<std::string> entered_;
};

} // namespace

TEST_CASE("the strict format rejects each key of its schema when it is misspelled") {
  const key_documents documents;
  CHECK(documents.all.size() > 350);
  for (const auto& [before, key, after] : documents.all) {
    const auto complains_of = [&, &head = before, &tail = after](const std::string& word) {
      const auto found = test::mistakes_of(std::string{head}.append(word).append(tail));
      return std::ranges::any_of(found, [&](const std::string& text) {
        return text.find("key \"" + word + "\"") != std::string::npos
               && text.find("missing required") == std::string::npos;
      });
    };
    INFO(std::string{before}.append(key).append(after));
    CHECK_FALSE(complains_of(key));
    auto swapped = key;
    std::swap(swapped[0], swapped[1]);
    for (const auto& typo : {key + key.back(), key.substr(0, key.size() - 1) + "q", swapped})
      CHECK_MESSAGE((typo == key || complains_of(typo)), typo);
  }
}

TEST_CASE("an unknown key of the strict format comes with a suggestion") {
  CHECK(only_mistake(strict_keys("timout: 1h"))
        == "line 5, column 3: workflow.timout: unknown key \"timout\"; did you mean \"timeout\"?");
  CHECK(is_rejected_with(strict_keys("region: eu"), "parameters belong under \"params\""));
  CHECK(is_rejected_with(strict_jobs("- job: {id: a, shell: ls}"), "write \"type: shell\""));
  CHECK(is_rejected_with(strict_keys("workflow_params: {a: 1}"), "write \"params\""));
  CHECK(is_rejected_with(strict_jobs("- job: {id: a, type: shell, script: x, labels: [gpu]}"),
                         "write \"node_labels\""));
  CHECK(is_rejected_with(strict_keys("on_failure: {mail: a@example.com, cc: b@example.com}"),
                         "unknown key \"cc\""));
  CHECK(is_rejected_with(strict_keys("params: {n: {type: LONG, value: 5, validatr: param > 3}}"),
                         "did you mean \"validator\"?"));
  CHECK(is_rejected_with(strict_keys("params: {n: {tpye: LONG, value: 5}}"), "\"type\"?"));
  CHECK(is_rejected_with(strict_jobs("- job: {id: a, type: noop, retries: 3}"), "\"retry\"?"));
  CHECK(is_rejected_with(strict_jobs("- job: {id: a, type: noop, script: x}"),
                         "a NoOp job has no setting \"script\""));
  CHECK(is_rejected_with("tutti: 3\nworkflow: {id: w, jobs: []}",
                         "a later format needs a newer release"));
}

TEST_CASE("the error for an invalid default names its key") {
  CHECK(is_rejected_with(strict_keys("defaults: {shell: bash, reuse: maybe}"),
                         "true or false for reuse"));
  CHECK(is_rejected_with(strict_keys("defaults: {retry: 3}"), "defaults.retry"));
  CHECK(is_rejected_with(strict_keys("defaults: {env: prod}"), "defaults.env"));
}

TEST_CASE("a setting that would have no effect is an error in the strict format") {
  for (const auto* keys :
       {"schedule: nightly", "{catchup: false, schedule: '@daily'}", "catchup: latest",
        "timezone: UTC", "defaults: {retry: 3}", "workflow_concurrency: 3", "timeout: 5 fortnights",
        "priority: 500", "priority: high", "retention: 365d", "params: {priority: 1}", "bundle: .",
        "due: soon", "on_failure: team@example.com",
        "on_failure: {mail: a@example.com, headers: {A: b}}",
        "on_failure: {chat: 'https://example.com', subject: s}"}) {
    const std::string_view text = keys;
    const auto yaml = "{tutti: 2, workflow: {id: w, jobs: [], "
                      + std::string{text.starts_with('{') ? text.substr(1, text.size() - 2) : text}
                      + "}}";
    CHECK_MESSAGE(!dsl::read_workflow(yaml), keys);
  }
  for (const std::string keys :
       {"if: check.ok", "if: 0", "retry: 3", "wait_timeout: 1h", "interpreter: bash",
        "sandbox: true", "params: {env: prod}", "'!script': a", "'env<map>': {A: b}",
        "secrets: {A: b}", "bundle: ."})
    CHECK_MESSAGE(!dsl::read_workflow(
                    strict_jobs("- job: {id: a, type: shell, command: x, " + keys + "}")),
                  keys);
  CHECK(is_rejected_with(
    strict_jobs("- foreach: {id: f, ranges: {i: {to: 2}}, jobs: [job: {id: a, type: noop, "
                "on_failure: {mail: a@example.com}}]}"),
    "cannot have hooks"));
}

TEST_CASE("a name is a setting or a param by its place alone") {
  const auto request = test::read_good(strict_keys(R"(schedule: "@daily"
timezone: Europe/Berlin
priority: 5
params: {timezone: Mars, schedule: $timezone, n: {type: LONG, value: 5, validator: param > 3}})"));
  CHECK(request.workflow.time_triggers->front().timezone == "Europe/Berlin");
  const auto params = model::to_json(*request.workflow.params);
  CHECK(params.at_pointer("/timezone/value") == "Mars");
  CHECK(params.at_pointer("/priority/value") == 5);
  CHECK(params.at_pointer("/n/validator") == "param > 3");
  const auto loop = test::read_good(
    strict_jobs("- foreach: {id: f, params: {a: 1}, loop_params: {b: [1]}, jobs: []}"));
  CHECK(loop.workflow.steps.front().params->contains("a"));
}

TEST_CASE("code of the strict format is escaped, and gets the variables that it reads") {
  CHECK(last_job_param("- job: {id: a, type: shell, script: 'echo $HOME $$'}", "script")
        == R"("echo $$HOME $$$$")");
  CHECK(last_job_param("- job: {id: a, type: shell, command: [sleep, 5]}", "command")
        == R"(["sleep","5"])");
  const std::string first = "- job: {id: load-all, type: noop}\n";
  CHECK(last_job_param(
          first + "- job: {id: b, type: shell, command: 'x $load_all__rows $RUN_DATE'}", "env")
        == R"({"load_all__rows":"${rows@load-all}"})");
  CHECK(last_job_param("- job: {id: b, type: shell, script: 'os.environ[\"RUN_DATE_ISO\"]'}", "env")
        == R"({"RUN_DATE_ISO":"${RUN_DATE_ISO}"})");
}

TEST_CASE("each whole word that names an output is a use, unless the code assigns it") {
  const auto env_of = [](const std::string& script) {
    return last_job_param("- job: {id: ex, type: noop}\n- job:\n    id: b\n    type: shell\n"
                          "    script: |\n"
                            + test::indented(script, 6),
                          "env");
  };
  for (const std::string script :
       {"echo $((ex__rows + 1))", "if (( ex__rows > 0 )); then x; fi", "[[ ex__rows -gt 0 ]]",
        "ex__rows=$((ex__rows + 1))", "x $ex__rows; ex__rows=1", "x ${ex__rows:-0} $ex__rows",
        "#!/bin/python\nos.environ.get(\n  'ex__rows', 0)",
        "#!/bin/python\nex__rows = int(\n  env['ex__rows'])"})
    CHECK_MESSAGE(env_of(script) == R"({"ex__rows":"${rows@ex}"})", script);
  for (const std::string script :
       {"ex__rows=1; x $ex__rows", "export ex__A=1", "read -r a ex__b; x $ex__b", "x $b__own",
        "x my_ex__rows", "#!/bin/python\n# was ex__old\nex__n = 1\nprint(ex__n)"})
    CHECK_MESSAGE(env_of(script) == "none", script);
}

TEST_CASE("a comment of a shell script reads no variable") {
  CHECK(last_job_param("- job: {id: a, type: noop}\n"
                       "- job: {id: b, type: shell, script: 'x # $a__rows ${rows@a}'}",
                       "env")
        == "none");
}

TEST_CASE("a job that reads an output as a variable runs after its producer") {
  const auto request = test::read_good(
    strict_jobs("- job: {id: a, type: noop}\n- job: {id: b, type: shell, script: echo $a__rows}"));
  CHECK(request.workflow.steps.front().transition.successors.contains("b"));
}

TEST_CASE("a reference in strict code that nothing would replace is reported") {
  const std::string first = "- job: {id: a, type: noop}\n";
  CHECK(is_rejected_with(strict_jobs(first + "- job: {id: b, type: shell, script: 'x ${rows@a}'}"),
                         "variable a__rows"));
  CHECK(is_rejected_with(strict_jobs("- job: {id: b, type: shell, command: [x, --day=$RUN_DATE]}"),
                         "as one string"));
  CHECK(strict_hints(strict_jobs("- job: {id: b, type: shell, command: [sh, -c, x $RUN_DATE]}"))
          .empty());
  CHECK(strict_hints(strict_jobs("- job: {id: b, type: shell, params: {region: eu}, command: "
                                 "'for f in *; do x=1; y $f $x $regoin $HOME; done'}"))
          .ends_with("did you mean \"region\"?"));
}

TEST_CASE("a script file of a strict document is escaped once") {
  const auto inlined = dsl::inline_script_files(
    strict_jobs("- job: {id: a, type: shell, script: {file: a.sh}}"),
    [](const std::string&) { return result<std::string>{std::string{"echo $HOME"}}; });
  REQUIRE(inlined);
  CHECK(model::json_text(test::read_good(*inlined)).find("\"echo $$HOME\"") != std::string::npos);
}

TEST_CASE("Maestro's format warns about a hook and an interpreter that it ignores") {
  CHECK(strict_hints(test::workflow_with("on_failure: {mail: a@example.com, cc: b@example.com}"))
          .starts_with("the unknown field \"cc\""));
  CHECK(strict_hints(test::jobs_with("- job: {id: a, type: shell, command: x, interpreter: bash}"))
          .find("no effect on a command")
        != std::string::npos);
}

TEST_CASE("an age of the strict format requires a unit") {
  for (const std::string age : {"30", "'30'", "1.5", "0", "1_000", "0x10"})
    CHECK_MESSAGE(!dsl::read_workflow(strict_keys("retention: {keep_failed: " + age + "}")), age);
  CHECK(is_rejected_with(strict_keys("retention: {max_age: 30}"), "write 30d"));
  CHECK(dsl::read_workflow(strict_keys("retention: {max_age: 30s, max_runs: 30}")));
}

TEST_CASE("worker_labels is a setting of worker steps") {
  CHECK(last_job_param("- job: {id: a, type: train, worker_labels: [gpu]}", "worker_labels")
        == R"(["gpu"])");
  CHECK(is_rejected_with(strict_jobs("- job: {id: a, type: train, params: {worker_labels: gpu}}"),
                         "is a setting here"));
  CHECK(is_rejected_with(strict_jobs("- job: {id: a, type: shell, script: x, worker_labels: gpu}"),
                         "has no setting"));
}

TEST_CASE("only a variable that the shell expands and nothing sets gets a warning") {
  const auto hints_for = [](const std::string& script) {
    return strict_hints(strict_jobs("- job:\n    id: a\n    type: shell\n    job_memory_mb: 64\n"
                                    "    '!priority<long>': 1 + 1\n    script: |\n"
                                    + test::indented(script, 6)));
  };
  for (const std::string script : {"awk '{print $i}'", R"(perl -e "print \$x")",
                                   "cat <<'END'\n$x\nEND", "x $priority $job_memory_mb"})
    CHECK_MESSAGE(hints_for(script).empty(), script);
  for (const std::string script : {"awk '{print $i}' $i", "echo \"it's $i\"", "cat <<END\n$i\nEND"})
    CHECK_MESSAGE(hints_for(script).starts_with("no parameter or output is named \"i\""), script);
}

TEST_CASE("a strict schedule has the spellings of crontabs, and Maestro's format has not") {
  const std::pair<std::string, std::string> spellings[] = {
    {"0 6 * January-march Monday,TUES", "0 6 * JAN-MAR MON,TUE"},
    {"0 6 * * Sunday-Thu", "0 6 * * 0-THU"},
    {"*/60 */24 * * Sunday-Sunday", "0 0 * * SUN-SUN"},
    {"0 9 * * Monday#2", "0 0 9 ? * MON#2"},
  };
  for (const auto& [written, stored] : spellings) {
    const auto keys = "schedule: '" + written + "'";
    CHECK(test::read_good(strict_keys(keys)).workflow.time_triggers->front().cron == stored);
    CHECK(strict_hints(strict_keys(keys)).empty());
    CHECK_FALSE(
      test::read_good(test::workflow_with(keys + "\nx: $schedule")).workflow.time_triggers);
  }
  CHECK(strict_hints(strict_keys("schedule: '*/90 * * * *'")).find("\"0 * * * *\"")
        != std::string::npos);
  CHECK(dsl::read_workflow(strict_keys("schedule: '@Daily'")));
  CHECK_FALSE(dsl::read_workflow(strict_keys("schedule: 0 6 * * MONTHLY")));
}

TEST_CASE("a strict key that would not do what it seems to do is an error") {
  const std::string body = ", jobs: [job: {id: a, type: noop}]}";
  const std::pair<std::string, std::string> jobs[] = {
    {"job: {id: a, type: noop, if: ok = true}", "write =="},
    {"job: {id: a, type: noop, transition: [IF a=1 THEN a]}", "write =="},
    {"while: {id: w, loop_params: {}, condition: n = 1" + body, "write =="},
    {"foreach: {id: f, params: {n: [1, 2]}" + body, "needs loop_params"},
    {"foreach: {id: f, loop_params: {n: [7]}, ranges: {n: {to: 2}}" + body, "defined twice"},
    {"job: {id: a, type: noop, params: {n: {type: long, value: 3}}}", "upper case"},
    {"job: {id: a, type: noop, params: {n: {value: 3, validator: param > 1}}}", "needs a type"},
    {"job: {id: a, type: noop, params: {n: {secret: db/pw}}}", "cannot be a secret"},
    {"job: {id: a, type: noop, depends_on_past: false, wait_timeout: 1h}", "no effect"},
    {"job: {id: a, type: shell, command: x, type_version: v2}", "job template"},
    {"job: {id: a, type: shell, command: x, sub_type_version: v2}", "without sub_type"},
    {"job: {id: a, type: noop, run_as: etl}", "process or a pod"},
    {"job: {id: a, type: shell, command: x, '!interpreter': a}", "only to a script"},
    {"job: {id: a, type: shell, command: x, job_memory_mb: 2GB}", "megabytes"},
    {"job: {id: a, type: shell, command: x, node_labels: {a: {b: c}}}", "a single value"},
    {"job: {id: a, type: shell, command: x, env: prod}", "a map"},
    {"job: {id: a, kubernetes: {image: i}, env: {A: b}}", "under \"kubernetes\""},
    {"subworkflow: {id: a, workflow_id: b, params: {subworkflow_id: c}}", "write workflow_id"},
    {"job: {id: a, http: {url: u}, state_expr: \"x('${word}')\"}", "no value is pasted"},
    {"job: {id: a, type: shell, script: x, interpreter: 'sh -c $code'}", "no value is pasted"},
    {"job: {id: a, type: shell, command: [x, $(RUN_DATE)]}", "as one string"},
    {"job: {id: a, type: shell, script: 'x ${row-count@a}'}", "no variable name"},
    {"job: {id: a, type: shell, script: 'x ${my-name}', params: {my-name: 1}}", "no variable name"},
    {"foreach: {id: f, ranges: {i: {to: 2}}, defaults: {env: {r: x}}, jobs: [job: {id: a, "
     "type: shell, command: x, params: {r: us}}]}",
     "hides this parameter"},
    {"job: {id: a, type: noop, on_exit: {chat: {url: $u, message: a}, message: b}}", "set twice"},
  };
  for (const auto& [job, message] : jobs) {
    INFO((std::string{job}));
    CHECK(is_rejected_with(strict_jobs("- " + job), message));
  }
  CHECK(is_rejected_with(strict_keys("") + "extra_info: {is_active: false}", "field of the"));
  CHECK(is_rejected_with(strict_keys("schedule: {cron: '@daily', catchup: false}"), "all, latest"));
  CHECK(is_rejected_with("Tutti: 1\n" + test::workflow_with(""), "did you mean \"tutti\"?"));
  CHECK(strict_hints(test::workflow_with("tutti: 2")).find("NOT in the strict")
        != std::string::npos);
  CHECK(dsl::read_workflow(strict_jobs(
    "- job: {id: a, type: noop, if: \"a == '=' && b <= 1\", params: {n<pmap>: {secret: x}}}")));
}

TEST_CASE("a variable that will be empty by mistake gets a warning, and a script's own does not") {
  const auto hints_for = [](const std::string& script) {
    return strict_hints(
      strict_jobs("- job: {id: ex, type: noop}\n- job:\n    id: a\n    type: shell"
                  "\n    params: {region: eu, home: h}\n    script: |\n"
                  + test::indented(script, 6)));
  };
  for (const std::string script :
       {"x $REGION", "x $EX__ROWS", "echo '$region'", "cat <<'END'\n$region\nEND"})
    CHECK_MESSAGE(!hints_for(script).empty(), script);
  for (const std::string script :
       {"jq '{rows: $n}'", "mapfile -t all < f; x ${all[@]}", "getopts a: opt; x $opt", "x $HOME",
        "declare -a xs=(1); declare -i k=3; x $k $xs", "sh -c 'x $region'", "a=1 b=2; x $b",
        "for ((i = 0; i < 2; i++)); do x $i; done", "jq --arg region \"$region\" '$region'"})
    CHECK_MESSAGE(hints_for(script).empty(), script);
}
