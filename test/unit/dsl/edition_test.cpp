#include "runtime/dsl/dsl.hpp"
#include "runtime/dsl/project_file.hpp"
#include "runtime/model/json.hpp"

#include <doctest/doctest.h>

#include <fmt/format.h>

using namespace tutti;

namespace {

std::string stored_python_job(int edition, std::string_view settings) {
  const auto request = dsl::read_workflow(
    fmt::format("tutti: {}\nworkflow: {{id: w, jobs: [job: {{id: a, bundle: 'blob:sha256:{}', "
                "python: {{function: 'm:f'{}}}}}]}}",
                edition, std::string(64, 'a'), settings));
  REQUIRE(request);
  return model::to_text(model::to_json(request->workflow));
}

} // namespace

TEST_CASE("an edition is stored as the settings that it implies") {
  CHECK(stored_python_job(2, "") == stored_python_job(1, ", copy_bundle: true"));
  CHECK(stored_python_job(2, "") != stored_python_job(1, ""));
  CHECK(stored_python_job(2, ", copy_bundle: false")
        == stored_python_job(1, ", copy_bundle: false"));
}

TEST_CASE("in edition 2, a Copy step evolves a table unless it says otherwise") {
  const auto stored = [](const std::string& edition, const std::string& settings) {
    const auto request = dsl::read_workflow(
      "tutti: " + edition + "\nworkflow: {id: w, owner: me, jobs: [{job: {id: a, copy: {"
      + "from: {path: /a.csv}, mode: append, " + settings + "}}}]}");
    REQUIRE(request);
    return model::to_text(model::to_json(request->workflow));
  };
  const std::string table = "to: {connection: dwh, table: a}";
  CHECK(stored("2", table) == stored("1", table + ", evolve: true"));
  CHECK(stored("2", table + ", evolve: false") == stored("1", table + ", evolve: false"));
  CHECK(stored("2", "to: {path: /b.csv}") == stored("1", "to: {path: /b.csv}"));
}

TEST_CASE("only edition 2 ignores the spelling of a table") {
  const auto stored = [](const std::string& edition, const std::string& table) {
    const auto signal = "{'table:dwh/" + table + "': {day: $day}}";
    const auto request = dsl::read_workflow("tutti: " + edition
                                            + "\nworkflow: {id: w, owner: me, start_on: " + signal
                                            + ", jobs: [{job: {id: a, type: noop, wait_for: "
                                            + signal + ", announce: " + signal + "}}]}");
    REQUIRE(request);
    return model::to_text(model::to_json(request->workflow));
  };
  CHECK(stored("2", "public.Orders") == stored("2", "orders"));
  CHECK(stored("1", "Orders").find("orders") == std::string::npos);
}

TEST_CASE("a project file declares a known edition") {
  CHECK_FALSE(dsl::read_project_file("project: {name: a}")->defaults.copies_bundle);
  CHECK(dsl::read_project_file("project: {name: a, edition: 2}")->defaults.copies_bundle);
  for (const std::string value : {"3", "0", "'2'", "[2]", ""})
    CHECK_FALSE(dsl::read_project_file("project:\n  name: a\n  edition: " + value));
}

TEST_CASE("adding an edition keeps the layout of a project file") {
  CHECK(*dsl::with_latest_edition("# c\r\nproject:\r\n    name: a # d\r\n")
        == "# c\r\nproject:\r\n    edition: 2\r\n    name: a # d\r\n");
  CHECK(*dsl::with_latest_edition("project: {name: a}") == "project: {edition: 2, name: a}");
  CHECK(*dsl::with_latest_edition("project: {name: a, edition: 1}")
        == "project: {name: a, edition: 1}");
}
