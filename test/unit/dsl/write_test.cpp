#include "runtime/dsl/write.hpp"
#include "test/support/random_definition.hpp"
#include "test/unit/dsl/reading.hpp"

#include <doctest/doctest.h>

using namespace tutti;
using namespace tutti::test;

namespace {

std::string written(const model::workflow_create_request& x) {
  auto out = dsl::write_workflow(x);
  if (!out)
    FAIL(out.error().message);
  return out ? std::move(*out) : std::string{};
}

std::string written_json(const std::string& json) {
  const auto x = model::parse_json<model::workflow_create_request>(json);
  REQUIRE_MESSAGE(x, (x ? std::string{} : x.error().message));
  return written(*x);
}

} // namespace

TEST_CASE("a document of every kind of key comes back as people write it") {
  const std::string text = R"yaml(workflow:
  id: etl
  name: "yes"
  owner: ann
  run_strategy: PARALLEL
  workflow_concurrency: 3
  step_concurrency: 20
  tags: [team_a]
  timeout: 2 hours
  day: 20240101
  label(constant): run-${day}
  "!next<long>(mutable_on_start)": day + 1
  cfg<pmap>:
    name: x
    "!size<long>": 1 + 1
  id<string>: a param
  none<array<long>>: []
  rate: 1.50
  script: |
    first
      second
  jobs:
    - job:
        id: prep
        type: NoOp
        msg: hi ${day}
        transition:
          - IF day > 10 THEN work
          - OTHERWISE skip
    - foreach:
        id: work
        concurrency: 2
        loop_params:
          name: [a, "b,c", "1"]
        ranges:
          i: {from: 1, to: 10, increment: 3}
        transition: [loop]
        jobs:
          - job:
              id: inner
              type: Sleep
              sleep_seconds: 1
    - while:
        id: loop
        condition: n < 3
        loop_params:
          n: 0
        jobs:
          - job:
              id: body
              type: NoOp
    - subworkflow:
        id: skip
        sync: false
        workflow_id: other
        version: "3"
)yaml";
  const auto out = written(read_good(text));
  CHECK(out == text);
}

TEST_CASE("members of the JSON form are written under their own names, and no default is added") {
  CHECK(written_json(R"({"properties":{"owner":"ann"},"is_active":false,"workflow":{
    "id":"w","timeout":60,"steps":[{"step":{"id":"a","type":"Kubernetes","sub_type":"spark",
      "retry_policy":{"error_retry_limit":3},
      "params":{"p":{"type":"STRING","value":"x","validator":"true"},
                "retry":{"type":"LONG","value":1}}}}]}})")
        == R"(workflow:
  id: w
  timeout: 60
  jobs:
    - job:
        id: a
        type: Kubernetes
        sub_type: spark
        retry_policy: {error_retry_limit: 3}
        params: {p: {value: x, type: STRING, validator: "true"}}
        retry<long>: 1
properties:
  owner: ann
is_active: false
)");
}

TEST_CASE("a time that the two forms read differently keeps its meaning") {
  const auto out = written_json(
    R"({"workflow":{"id":"w","timeout":"1.5h","steps":[{"step":{"id":"a","type":"NoOp"}}]}})");
  CHECK(model::json_text(*read_good(out).workflow.timeout) == R"("1.5h")");
}

TEST_CASE("generated definitions are the same after writing and reading documents") {
  for (std::uint64_t seed = 0; seed < 1'000; ++seed) {
    INFO("seed " << seed);
    const auto made = definition_maker{seed, true}.make();
    const auto out = written(made);
    INFO(out);
    CHECK(model::json_text(read_good(out)) == model::json_text(made));
  }
}

TEST_CASE("characters that other readers of YAML fold or refuse are written as escapes") {
  const auto out = written_json(R"({"properties":{"owner":"ann"},"workflow":{"id":"w",
    "params":{"p":{"type":"STRING","value":"\u0085\u009b\u2028\ufeff\uffff\u00e9"}},
    "steps":[{"step":{"id":"a","type":"NoOp"}}]}})");
  CHECK(out.find(R"("\u0085\u009B\u2028\uFEFF\uFFFFé")") != std::string::npos);
}
