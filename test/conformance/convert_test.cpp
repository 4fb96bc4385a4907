#include "runtime/dsl/conversion/to_strict.hpp"
#include "runtime/dsl/dsl.hpp"
#include "runtime/dsl/write.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/push_defaults.hpp"
#include "test/support/places.hpp"
#include "test/support/skip.hpp"

#include <boost/json/value.hpp>
#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

/// Definitions of Maestro's own tests and the examples, from one form into the other and back.
namespace tutti::test {

namespace {

namespace fs = std::filesystem;
using request = model::workflow_create_request;

std::vector<fs::path> files(const fs::path& ending) {
  std::vector<fs::path> out;
  for (auto folder : {"/examples", "/../shared/fixtures/maestro"}) {
    const fs::path place = test::in_sources(folder);
    if (!fs::exists(place)) {
      tutti::test::skip_without_recording(folder);
      continue;
    }
    for (const auto& x : fs::recursive_directory_iterator{place})
      if (x.path().extension() == ending)
        out.push_back(x.path());
  }
  std::sort(out.begin(), out.end());
  return out;
}

std::string content_of(const fs::path& path) {
  std::ifstream in{path, std::ios::binary};
  return {std::istreambuf_iterator<char>{in}, {}};
}

std::optional<model::step_type> any_template(std::string_view, std::string_view) {
  return model::step_type::notebook;
}

} // namespace

TEST_CASE("documents come back from JSON as they were read") {
  std::size_t count = 0;
  for (const auto& path : files(".yaml")) {
    const auto read = dsl::read_workflow(content_of(path), any_template);
    if (!read)
      continue; // A job template.
    INFO(path.filename().string());
    ++count;
    const auto json = model::json_text(*read);
    const auto back = model::parse_json<request>(json);
    REQUIRE(back);
    const auto written = dsl::write_workflow(*back);
    REQUIRE(written);
    const auto again = dsl::read_workflow(*written);
    REQUIRE(again);
    CHECK(model::json_text(*again) == json);
  }
  CHECK(count > 0);
}

TEST_CASE("Maestro's definitions convert to the strict format, or the error names the cause") {
  std::vector<std::string> documents;
  for (const auto& path : files(".yaml"))
    if (dsl::read_workflow(content_of(path), any_template))
      documents.push_back(content_of(path));
  std::size_t count = 0;
  for (const auto& document : documents) {
    // A conversion compares both definitions, and fails if they differ.
    if (const auto strict = dsl::convert_to_strict(document, any_template))
      ++count;
    else
      CHECK_MESSAGE(strict.error().message.find("cannot convert") != std::string::npos, document);
  }
  MESSAGE(count << " of " << documents.size() << " documents are strict or were converted");
  CHECK(count * 10 >= documents.size() * 9);
}

TEST_CASE("definitions in JSON become documents that lose nothing") {
  std::size_t count = 0;
  for (const auto& path : files(".json")) {
    const auto read = model::parse_json<request>(content_of(path));
    if (!read || read->workflow.steps.empty())
      continue;
    INFO(path.filename().string());
    const auto written = dsl::write_workflow(*read);
    REQUIRE_MESSAGE(written, (written ? std::string{} : written.error().message));
    ++count;
    const auto back = dsl::read_workflow(*written);
    REQUIRE(back);
    auto pushed = *read;
    model::add_push_defaults(pushed.workflow, false);
    CHECK((model::to_json(*back) == model::to_json(pushed)));
  }
  CHECK(count > 0);
}

} // namespace tutti::test
