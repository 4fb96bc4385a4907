#include "runtime/access/run_params.hpp"
#include "test/scenario/support/world.hpp"
#include "test/scenario/support/yaml_format.hpp"

/// Values reach requests and scripts as data, and as they were written.
using namespace tutti;
using namespace tutti::scenario;

namespace {

const std::string step_a = "[wf][1][1][a]";

void start_with_value(world& w, const std::string& text) {
  auto start = w.start_order();
  auto& supplied = start.request.run_params.emplace();
  supplied.append("v", model::make_param(model::value{text}));
  access::mark_supplied(supplied);
  REQUIRE(w.start_with(start));
}

/// The URL and the body of the request of the step `a`, or `failed`.
std::string sent_request(const std::string& definition, const std::string& value) {
  world w{true};
  w.push(definition);
  start_with_value(w, value);
  if (!w.calls.contains(step_a))
    return w.run() == "FAILED" && w.step_tells("a", "value of [v]") ? "failed" : w.steps();
  const auto& call = w.calls.at(step_a);
  return call.url + (call.body.empty() ? "" : " " + call.body);
}

std::string http_job(const std::string& http, const std::string& params = "params: {v: x}") {
  return params + "\njobs: [job: {id: a, type: http, http: {" + http + "}}]";
}

std::string sent_url(const std::string& url, const std::string& value) {
  return sent_request(http_job("url: '" + url + "'"), value);
}

std::string sent_body(const std::string& body, const std::string& value,
                      const std::string& type = "application/json") {
  const auto sent = sent_request(http_job("url: 'http://h', headers: {content-type: " + type
                                          + "}, body: '" + body + "'"),
                                 value);
  return sent.substr(sent.find(' ') + 1);
}

/// The variable `v` of the first job that runs.
std::string variable_v(const std::string& definition) {
  world w{true};
  w.push(definition);
  w.start();
  REQUIRE_FALSE(w.jobs.empty());
  return *w.jobs.begin()->second.env.find("v");
}

const std::string one_shell_job = "jobs: [job: {id: a, type: shell, script: 'true'}]";

} // namespace

TEST_CASE("a value in a URL stays in its segment or query field") {
  CHECK(sent_url("http://h/teams/${v}/cache", "C#") == "http://h/teams/C%23/cache");
  CHECK(sent_url("http://h/teams/${v}/cache", "../../all") == "http://h/teams/..%2F..%2Fall/cache");
  CHECK(sent_url("http://h/x?team=${v}&page=1", "R&D é+%41")
        == "http://h/x?team=R%26D%20%C3%A9%2B%2541&page=1");
  CHECK(sent_url("http://me:${v}@h/", "p@ss/1") == "http://me:p%40ss%2F1@h/");
  for (const auto* value : {".", "..", ""})
    CHECK(sent_url("http://h/teams/${v}/cache", value) == "failed");
  CHECK(sent_url("http://${v}.example.test/", "other.test/") == "failed");
}

TEST_CASE("a reference can be the start of a URL, a whole path or a whole query") {
  CHECK(sent_url("${v}/x", "http://h/a%20b") == "http://h/a%20b/x");
  CHECK(sent_url("http://${v}/x", "h:8080") == "http://h:8080/x");
  CHECK(sent_url("http://h${v}", "/a/b?c=1") == "http://h/a/b?c=1");
  CHECK(sent_url("http://h/api${v}", "/a b/C#") == "http://h/api/a%20b/C%23");
  CHECK(sent_url("http://h/api${v}", "/../admin") == "failed");
  CHECK(sent_url("http://h/x?${v}", "a=1&b=2") == "http://h/x?a=1&b=2");
}

TEST_CASE("a value that the workflow has encoded is not encoded again") {
  CHECK(sent_request(http_job("url: 'http://h/?q=$q&v=$v'", "params: {v: x, '!q': urlEncode(v)}"),
                     "R&D")
        == "http://h/?q=R%26D&v=R%26D");
}

TEST_CASE("an expression cannot cut off a URL") {
  world w;
  w.push(http_job(R"('!url': "'http://h/teams/' + v + '/cache'")"));
  start_with_value(w, "C#");
  CHECK(w.calls.empty());
  CHECK(w.step_tells("a", "the computed URL contains #"));
}

TEST_CASE("a value in a body stays one value of its JSON or form") {
  CHECK(sent_body(R"({"name": "${v}"})", "x\", \"admin\": \"\\\n")
        == R"({"name": "x\", \"admin\": \"\\\n"})");
  CHECK(sent_body(R"({"day": ${v}})", "20260105") == R"({"day": 20260105})");
  CHECK(sent_body(R"({"day": ${v}})", "1, \"admin\": 1") == R"({"day": "1, \"admin\": 1"})");
  CHECK(sent_body(R"({"ids": [${v}]})", "1, 2") == R"({"ids": [1, 2]})");
  CHECK(sent_body(R"({"a": 1, ${v}})", "\"admin\": 1") == "failed");
  CHECK(
    sent_request(http_job(R"(url: 'http://h', body: '{"n": $n}')", "params: {v: x, n: 1_000}"), "x")
    == R"(http://h {"n": 1000})");
  CHECK(sent_body("${v}", R"({"a": "b"})") == R"({"a": "b"})");
  CHECK(sent_body("a=${v}&b=1", "R&D", "application/x-www-form-urlencoded") == "a=R%26D&b=1");
  CHECK(sent_body("[${v}] done", "R&D", "text/plain") == "[R&D] done");
}

TEST_CASE("a webhook escapes the values in its URL, also in Maestro's format") {
  const maestro_format format;
  world w;
  w.push(
    "v: x\njobs: [job: {id: a, type: noop}]\non_success: {webhook: 'http://h/?team=${v}&n=1'}");
  start_with_value(w, "R&D");
  CHECK(w.calls.at("[wf][1][1][on_success]").url == "http://h/?team=R%26D&n=1");
}

TEST_CASE("Maestro's format pastes values into a request, unless they would change its structure") {
  const maestro_format format;
  const auto sent = [](const std::string& http, const std::string& value) {
    return sent_request(http_job(http, "v: x"), value);
  };
  CHECK(sent("url: 'http://h/${v}'", "a/b%20c") == "http://h/a/b%20c");
  for (const auto* value : {"C#", "../all", "a?b"})
    CHECK(sent("url: 'http://h/teams/${v}/cache'", value) == "failed");
  const std::string post = R"(url: 'http://h', body: '{"name": "${v}"}')";
  CHECK(sent(post, "R&D") == R"(http://h {"name": "R&D"})");
  CHECK(sent(post, "a\"b") == "failed");
}

TEST_CASE("Maestro's format pastes a supplied value into a script only if it is plain or open") {
  const maestro_format format;
  const auto runs = [](const std::string& keys, const std::string& script,
                       const std::string& value) {
    world w{true};
    w.push("v: x\n" + keys
           + "\njobs: [foreach: {id: each, loop_params: {i: [1]}, jobs: [job: {id: a, "
           + "type: shell, script: '" + script + "'}]}]");
    start_with_value(w, value);
    CHECK(w.jobs.empty() == (w.run() == "FAILED"));
    return !w.jobs.empty();
  };
  CHECK(runs("", "echo $v", "/data/my report.csv"));
  CHECK_FALSE(runs("", "echo $v", "`id`.csv"));
  CHECK(runs("", "echo \"$$v\"", "`id`.csv"));
  CHECK(runs("access_control: {open_params: [v]}", "echo $v", "`id`.csv"));
  CHECK(runs("line: 'ls $v | wc -l'", "$line", "data"));
  CHECK_FALSE(runs("line: 'ls $v | wc -l'", "$line", "data; id"));
}

TEST_CASE("a script gets an unquoted value of the strict format as it is written") {
  for (const std::string text : {"NO", "on", "3.10", "1.50", "0123", "08", "1e3", "7915e3", "1_000",
                                 "0x1F", "+4930", "12:30"}) {
    CAPTURE(text);
    const auto around = [&](std::string before, const std::string& after) {
      return variable_v(before.append(text).append(after));
    };
    CHECK(around("params:\n  v: ", "\n" + one_shell_job) == text);
    CHECK(around("params:\n  w: ", "\n  v: 'x$w'\n" + one_shell_job) == "x" + text);
    CHECK(around("params:\n  w: ",
                 "\njobs: [foreach: {id: each, loop_params: {i: [1]}, "
                 "jobs: [job: {id: a, type: shell, script: 'true', params: {v: $w}}]}]")
          == text);
    CHECK(around("jobs: [foreach: {id: each, loop_params: {v: [", ", 2]}, " + one_shell_job + "}]")
          == text);
  }
  CHECK(variable_v("params: {v: [1, 0.5]}\n" + one_shell_job) == "[1,0.5]");
}

TEST_CASE("a number that keeps its spelling is still a number") {
  CHECK(variable_v("params: {price: 1.50, '!v<double>': price * 2}\n" + one_shell_job) == "3.0");
  CHECK(variable_v("params: {rates: [1, 0.5], '!v<double>': 'rates[1]'}\n" + one_shell_job)
        == "0.5");
  CHECK(
    variable_v("jobs: [foreach: {id: each, loop_params: {price: [1.50, 2]}, jobs: [job: {id: a, "
               "type: shell, script: 'true', params: {'!v<double>': price * 2}}]}]")
    == "3.0");
}

TEST_CASE("a caller cannot pass off other text as the spelling of a number") {
  world w;
  w.push("params: {v: 1}\n" + one_shell_job);
  auto start = w.start_order();
  start.request.run_params.emplace()
    .append("v", model::make_param(model::value{std::int64_t{2}}))
    .meta.set("spelling", "\"3\"");
  REQUIRE(w.start_with(start));
  CHECK(*w.jobs.at(step_a).env.find("v") == "2");
}

TEST_CASE("a declaration in an expression of the strict format creates a new variable") {
  const auto result_of = [](const std::string& expression) {
    return variable_v("params: {'!v<long>': '" + expression + "'}\n" + one_shell_job);
  };
  CHECK(result_of("int c = 0; for (int i = 0; i < 3; i += 1) { for (int j = 0; j < 3; j += 1) "
                  "{ c += 1; } } return c;")
        == "9");
  CHECK(result_of("int c = 0; for (int i = 0; i < 3; i += 1) { int one = 0, j = i; one += 1; "
                  "j += 5; c += one; } return c;")
        == "3");
}
