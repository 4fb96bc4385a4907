#include "actors/api/deployments/documents.hpp"

#include <doctest/doctest.h>

#include <fmt/format.h>

using namespace tutti;

namespace {

/// Reads copies of a workflow with a budget of 1 MiB, and returns the only error, if any.
std::string error_of_copies(int count, const std::string& jobs, const std::string& source = {}) {
  http::deployment_draft draft{.memory_max = std::size_t{1} << 20U};
  draft.manifest.project_file = "project: {name: p}";
  draft.manifest.sources.set("shared", source);
  for (auto number = 0; number < count; ++number)
    draft.manifest.documents.push_back(
      {.path = fmt::format("{}.yaml", number),
       .text = fmt::format("tutti: 1\nworkflow: {{id: p.w{}, jobs: [{}]}}", number, jobs),
       .source_digest = "shared"});
  http::read_documents(draft, {}, false);
  if (!draft.failure)
    return {};
  CHECK(draft.objects.empty());
  CHECK(draft.failure->details.size() == 1);
  return draft.failure->details.at(0);
}

} // namespace

TEST_CASE("the expanded aliases of all files count against one budget") {
  std::string params;
  std::string copies;
  for (auto number = 0; number < 20; ++number) {
    params += fmt::format("p{}: 1, ", number);
    copies += fmt::format(", {{job: {{<<: *first, id: s{}}}}}", number);
  }
  const auto jobs = "{job: &first {id: a, type: noop, params: {" + params + "}}}" + copies;
  CHECK(error_of_copies(20, jobs).empty());
  CHECK(error_of_copies(200, jobs).find("more than the 1 MiB") != std::string::npos);
}

TEST_CASE("a source file counts once for each workflow that it defines") {
  const std::string job = "{job: {id: a, type: noop}}";
  CHECK(error_of_copies(20, job).empty());
  CHECK(error_of_copies(20, job, std::string(300'000, '#')).starts_with("3.yaml: error: with"));
}
