#include "test/unit/http/api_fixture.hpp"

using namespace tutti;
using test::api_fixture;

namespace {

const std::string path = "/api/v3/output-data";

bool contains(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

std::string why_refused(const std::string& body) {
  api_fixture api;
  auto got = api.send("PUT", path, body);
  CHECK(got.status == 400);
  CHECK_FALSE(api.asked_message);
  return got.body;
}

} // namespace

TEST_CASE("output data is stored by the id of the job, without a caller") {
  api_fixture api;
  api.user.reset();
  auto got = api.send(
    "PUT", path,
    R"({"external_job_type":"KUBERNETES","external_job_id":"j1","workflow_id":"w","params":{"foo":)"
    R"({"value":"bar","type":"STRING","evaluated_result":"bar","evaluated_time":1}}})");
  CHECK(got.status == 200);
  CHECK(got.body.empty());
  CHECK(api.asked_entity == engine::output_data_entity("Kubernetes", "j1"));
  auto& order = api.asked_message->get<engine::put_output_data>();
  CHECK(order.workflow_id == "w");
  CHECK(order.what.params->contains("foo"));
}

TEST_CASE("output data that no step could find is refused") {
  CHECK(contains(why_refused("{}"), "External job id cannot be null"));
  CHECK(contains(why_refused(R"({"external_job_id":5})"), "expected a string, found 5"));
  CHECK(contains(why_refused(R"({"external_job_id":"j","external_job_type":"Shell"})"),
                 "expected Kubernetes or Notebook, found Shell"));
  CHECK(contains(why_refused(R"({"external_job_id":"j","artifacts":{"a":{"x":")"
                             + std::string(800'000, 'x') + R"("}}})"),
                 "at most 750000 are allowed"));
  CHECK(contains(why_refused("nojson"), "JSON parse error"));
}
