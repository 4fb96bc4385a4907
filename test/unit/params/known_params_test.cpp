#include "runtime/params/known_params.hpp"
#include "test/unit/dsl/reading.hpp"

#include <doctest/doctest.h>

using namespace tutti;
using params::param_use;

namespace {

model::workflow workflow_of_jobs(const std::string& jobs) {
  return tutti::test::read_good("tutti: 2\nworkflow: {id: w, params: {dry_run: false}, jobs: ["
                                + jobs + "]}")
    .workflow;
}

param_use use_of_region(const std::string& jobs) {
  return params::use_of_param(workflow_of_jobs(jobs), "region", [](const std::string& id) {
    return id == "absent" ? std::nullopt
                          : std::optional{workflow_of_jobs(
                            "job: {id: a, type: shell, script: echo $" + id + "}")};
  });
}

} // namespace

TEST_CASE("a param that a step reads is known without a declaration") {
  for (const auto* job :
       {"type: shell, script: 'echo \"${region:-eu}\"'",
        "type: shell, interpreter: python3, script: 'print(os.environ[\"region\"])'",
        "sql: {connection: db, query: 'select :region'}", "type: noop, if: region == 'eu'",
        "type: noop, params: {region: '${region}_1'}"}) {
    CAPTURE(job);
    CHECK(use_of_region(std::string{"job: {id: a, "} + job + "}") == param_use::read);
  }
}

TEST_CASE("a word in a script does not make a param known") {
  CHECK(use_of_region("job: {id: a, type: shell, script: 'echo region=$regions x:region'}")
        == param_use::none);
}

TEST_CASE("a step's own param hides that of the run") {
  CHECK(use_of_region("job: {id: a, type: shell, script: echo $region, params: {region: eu}}")
        == param_use::hidden);
}

TEST_CASE("a subworkflow can read a param of its parent") {
  CHECK(use_of_region("subworkflow: {id: region}") == param_use::read);
  CHECK(use_of_region("subworkflow: {id: region, explicit_params: true}") == param_use::none);
  CHECK(use_of_region("subworkflow: {id: other}") == param_use::none);
  CHECK(use_of_region("subworkflow: {id: absent}") == param_use::possible);
}
