#include "runtime/dsl/conversion/to_strict.hpp"
#include "test/unit/dsl/reading.hpp"

#include <doctest/doctest.h>

using namespace tutti;

namespace {

std::string converted(std::string_view yaml) {
  const auto got = dsl::convert_to_strict(yaml);
  return got ? *got : "! " + got.error().message;
}

/// The script of a job, after a job `load-all`, with the params `x` and `options`.
std::string converted_script(const std::string& script) {
  const auto text = converted("workflow:\n  id: w\n  x: 1\n  options: -a \"b c\"\n  jobs:\n"
                              "  - job: {id: load-all, type: noop}\n"
                              "  - job:\n      id: b\n      type: shell\n      script: |\n"
                              + test::indented(script, 8));
  return text.starts_with('!') ? text : text.substr(text.find("|\n") + 10);
}

} // namespace

TEST_CASE("a conversion keeps a whole reference a string, and an unknown type a worker's") {
  const std::string head = "workflow: {id: w, n: 1, jobs: [job: {id: a, ";
  const auto text = converted(head + "m: $n, python: {function: 'm:f', args: {n: $n}}}]}");
  CHECK_MESSAGE(text.find("args: {n<string>: $n}") != std::string::npos, text);
  CHECK_MESSAGE(text.find("params: {m<string>: $n}") != std::string::npos, text);
  CHECK(converted(head + "type: enrich}]}").find("type: worker, sub_type: enrich")
        != std::string::npos);
}

TEST_CASE("a conversion allows the marks of the strict format, but no other day") {
  const std::string head = "workflow: {id: w, day: '2026-01-05', jobs: [job: {id: a, ";
  CHECK(converted(head + "type: notebook, sub_type: b, depends_on_past: true}]}")
          .starts_with("tutti: 2"));
  CHECK(converted(head + "type: noop, wait_for: {s: {day: $day-1}}}]}").starts_with("! "));
}

TEST_CASE("a conversion keeps comments and layout") {
  CHECK(converted(R"(# Sales
Workflow:
  id: w
  # The market
  region: eu  # or us
  owner: ana
  days:
  - 1
  - 2

  jobs:
    - job: {id: a, limit: 3, type: shell, script: 'echo $$HOME', "!n<long>": limit + 1}
    - foreach:
        id: f
        job_concurrency: 2
        params: {day: $days}
        jobs:
          - job:
              id: b
              type: noop
              job_params: {c: 1})")
        == R"(# Sales
tutti: 2
workflow:
  id: w
  params:
    # The market
    region: eu  # or us
    days:
    - 1
    - 2
  owner: ana

  jobs:
    - job: {id: a, params: {limit: 3, "!n<long>": limit + 1}, type: shell, script: 'echo $HOME'}
    - foreach:
        id: f
        concurrency: 2
        loop_params: {day: $days}
        jobs:
          - job:
              id: b
              type: noop
              params: {c: 1})");
}

TEST_CASE("a conversion keeps line ends, and leaves a strict document alone") {
  const auto once = converted("workflow:\r\n  id: w\r\n  a: \xC3\xA4\r\n  jobs: []\r\n");
  CHECK(once
        == "tutti: 2\r\nworkflow:\r\n  id: w\r\n  params:\r\n    a: \xC3\xA4\r\n  jobs: []\r\n");
  CHECK(converted(once) == once);
}

TEST_CASE("a conversion keeps what a key meant") {
  CHECK(converted("workflow: {id: w, jobs: [], schedule: nightly}")
        == "tutti: 2\nworkflow: {id: w, jobs: [], params: {schedule: nightly}}");
  CHECK(converted("workflow: {id: w, jobs: [], schedule: '@daily', timezone: UTC, z: $timezone}")
        == "tutti: 2\nworkflow: {id: w, jobs: [], schedule: '@daily', params: {timezone: UTC, z: "
           "$timezone}, timezone: UTC}");
}

TEST_CASE("params of an anchor are converted there, unless a job would hide them") {
  const std::string head = "x-a: &a {type: noop, n: 1}\nworkflow: {id: w, jobs: [job: {<<: *a, ";
  CHECK(converted(head + "id: a}]}").starts_with("tutti: 2\nx-a: &a {type: noop, params: {n: 1}}"));
  CHECK(converted(head + "id: a, m: 2}]}").starts_with("! cannot convert workflow.steps[0]"));
}

TEST_CASE("references in shell scripts become variables") {
  CHECK(converted_script("echo $x \"${x}y\" $$HOME $$$$ $1 $(date)")
        == "echo $x \"${x}y\" $HOME $$ $1 $(date)\n");
  CHECK(converted_script("echo ${rows@load-all}") == "echo ${load_all__rows}\n");
  CHECK(converted_script("echo '$x' 'a $x b' \"it's $x\"")
        == "echo \"$x\" 'a '\"$x\"' b' \"it's $x\"\n");
  CHECK(converted_script("echo \"$(echo '$x')\" # it's $x")
        == "echo \"$(echo \"$x\")\" # it's $x\n");
  CHECK(converted_script("x=$x; echo \"x=$x\"") == "x=$x; echo \"x=$x\"\n");
}

TEST_CASE("a conversion names the references that a variable cannot replace") {
  for (const std::string script :
       {"cat <<'END'\n$x\nEND", "x=2; echo $x $$x", "for x in 1; do echo $x; done", "run $options",
        "#!/usr/bin/python3\nprint($x)", "echo ${my-name}", "echo \\$x", "echo $${v_$x} $$$x"})
    CHECK_MESSAGE(converted_script(script).find("job: cannot convert $") != std::string::npos,
                  script);
  CHECK(converted(test::jobs_with("- job: {id: a, type: shell, x: 1, command: [echo, $x]}"))
          .ends_with("write the command as one string"));
}

TEST_CASE("a conversion accepts only values and positions in which a variable does the same") {
  const auto convert = [](const std::string& keys, const std::string& script) {
    return converted("workflow:\n  id: w\n" + test::indented(keys, 2)
                     + "  jobs:\n  - job: {id: a, type: noop}\n"
                       "  - job:\n      id: b\n      type: shell\n      script: |\n"
                     + test::indented(script, 8));
  };
  const std::pair<std::string, std::string> unsafe[] = {
    {"v: a\ndefaults: {env: {v: b}}", "x $v"},
    {"v: 3", "x {1..$v}"},
    {"base: \"'a b'\"\nv: --path $base", "x $v"},
    {"v: a\nschedule: {cron: '@daily', params: {v: 'a; b'}}", "x $v"},
    {"v: a{1,2}", "x $v"},
    {"v: 'x #y'", "x $v"},
    {"v: A=1", "$v x"},
    {"v: if", "$v x"},
    {"v: a", "$v=1"},
    {"v: a b", "y=$v"},
    {"v: a b", "x > $v"},
    {"v: a:b c", "IFS=:; x $v"},
    {"v: 2", "x $v>f"},
    {"v: ana", "x ~$v"},
    {"v: a", "x \"$$y$v\""},
    {"v: a", ". ./conf\nx $v"},
    {"v: a", "f() { local v; x $v; }"},
    {"v: 1", "((v++)); x $v"},
    {"v: a", "x $$'\\t$v'"},
    {"v: a", "cat <<END\n\\$v\nEND"},
    {"v: a", "cat <<END\n$$(echo '$v')\nEND"},
    {"v: a", "#!/bin/zsh\nx $v"},
    {"PWD: a", "x $PWD"},
    {"v: a", "x $undeclared"},
    {"v: a", "${program@a} x"},
    {"v: a", "x $$a__rows"},
  };
  for (const auto& [keys, script] : unsafe) {
    INFO((std::string{keys}.append("\n").append(script)));
    CHECK(convert(keys, script).find("job: cannot convert") != std::string::npos);
  }
  for (const std::string script :
       {"x $v --day=$RUN_DATE > /d/$v.csv", "y=$v; $v -u x", "x $$(($n + ${rows@a}))", "x $words",
        "[ $n -gt 0 ] && x \"$words\" v", "for y in $words; do x $$y; done", "x . $v",
        "x $$(y z) ${rows@a}", "x $${y}.$v"})
    CHECK_MESSAGE(convert("v: a\nn: 1\nwords: a b*", script).starts_with("tutti: 2"), script);
  CHECK(convert("v: a", "x \"$$(case a in a) x '$v';; esac)\"").ends_with("x \"$v\";; esac)\"\n"));
}

TEST_CASE("a conversion checks the values of a loop, and warns about values that it cannot see") {
  const auto loop = [](const std::string& values) {
    return test::jobs_with("- foreach: {id: f, loop_params: {q: " + values
                           + "}, jobs: [job: {id: a, type: shell, script: x $q}]}");
  };
  CHECK(converted(loop("[a, \"'b c'\"]")).starts_with('!'));
  std::vector<dsl::mistake> warnings;
  CHECK(dsl::convert_to_strict(loop("[a, b]"), {}, &warnings));
  CHECK(warnings.empty());
  CHECK(dsl::convert_to_strict(loop("'${names@list}'"), {}, &warnings));
  CHECK(warnings.size() == 1);
}

TEST_CASE("root properties become keys of the workflow") {
  const std::string jobs = "  jobs:\n  - job: {id: a, type: noop}\n";
  const auto workflow = "workflow:\n  id: w\n" + jobs;
  const std::string properties = "properties:\n  owner: ana # lead\n  step_concurrency: 50\n"
                                 "  run_strategy: {rule: PARALLEL, workflow_concurrency: 3}\n";
  const auto strict
    = "tutti: 2\nworkflow:\n  id: w\n  owner: ana # lead\n  run_strategy: PARALLEL\n"
      "  step_concurrency: 50\n  workflow_concurrency: 3\n"
      + jobs;
  CHECK(converted(workflow + properties) == strict);
  CHECK(converted("# Sales\n" + properties + workflow) == "# Sales\n" + strict);
  CHECK(converted(workflow + "properties: {description: d}").find("move it into")
        != std::string::npos);

  std::vector<dsl::mistake> warnings;
  CHECK(dsl::convert_to_strict(workflow + properties, {}, &warnings));
  CHECK(warnings.empty());
  CHECK(dsl::convert_to_strict(workflow + "properties: {owner: ana}", {}, &warnings));
  REQUIRE(warnings.size() == 1);
  CHECK(warnings[0].message.starts_with("step_concurrency was not set, and is 20"));
  CHECK(dsl::convert_to_strict(workflow + "properties: null", {}, &warnings));
  CHECK(warnings.size() == 2);
}
