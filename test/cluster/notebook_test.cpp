#include "test/support/places.hpp"
#include "test/support/running_node.hpp"
#include "test/support/skip.hpp"

#include <doctest/doctest.h>

#include <filesystem>

using namespace tutti::test;
using namespace std::chrono_literals;

TEST_CASE("the example with a notebook runs as a local process, with the real papermill") {
  const auto papermill = in_sources("build/notebooks/bin/papermill");
  if (!std::filesystem::exists(papermill)) {
    tutti::test::skip_not_installed("papermill is not in build/notebooks");
    return;
  }
  temporary_folder data;
  running_node node{data.path(), {"--papermill", papermill}};
  auto definition = read_file(in_sources("examples/notebook.yaml"));
  auto pushed = node.call("POST", "/api/v3/workflows/yaml", definition, "application/yaml");
  REQUIRE_MESSAGE(pushed.status == 200, pushed.text);
  auto started = node.call("POST", "/api/v3/workflows/notebook/versions/active/actions/start",
                           R"({"initiator":{"type":"manual"},)"
                           R"("run_params":{"limit":{"type":"LONG","value":30}}})");
  REQUIRE_MESSAGE(started.status == 200, started.text);
  auto end = node.wait_for_end("notebook", 1, 90s);
  REQUIRE(end.status == 200);
  CHECK(end.body.at("status").as_string() == "SUCCEEDED");
  auto primes = node.call("GET", "/api/v3/workflows/notebook/instances/1/steps/primes");
  CHECK_MESSAGE(primes.body.at("params").at("count").at("evaluated_result") == 10, primes.text);
  CHECK(primes.body.at("artifacts").at("maestro_notebook").at("type") == "NOTEBOOK");
}
