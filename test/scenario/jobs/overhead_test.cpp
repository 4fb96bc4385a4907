#include "runtime/views/summary/summary.hpp"
#include "test/scenario/support/world.hpp"

#include <fmt/format.h>

using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

struct trial_times {
  int count = 100;
  int process_ms = 50;
  std::optional<int> function_ms = 10; ///< a step with `reuse` reports none
  int last_step_ms = 0;
  int waiting_seconds = 0;
};

/// Runs a loop of Python steps, and a shell step beside it.
std::optional<views::summaries::step_overhead> overhead_of(const trial_times& times) {
  world w{true};
  w.push(fmt::format(R"(jobs:
- foreach:
    id: f
    concurrency: 100
    ranges: {{i: {{from: 0, to: {}}}}}
    jobs: [job: {{id: a, python: {{function: "trials:fit"}}}}]
- job: {{id: last, type: shell, command: work}})",
                     times.count));
  w.start();
  const auto outputs
    = !times.function_ms
        ? std::string{}
        : fmt::format(R"({{"params": {{"tutti_summary": {{"type": "STRING", )"
                      R"("value": "{{\"arguments\":{{}},\"function_cpu_ms\":{}}}"}}}}}})",
                      *times.function_ms);
  for (auto i = 1; i <= times.count; ++i)
    w.done("a", w.iteration("f", i), outputs, model::process_usage{.cpu_ms = times.process_ms});
  w.begins("last");
  w.pass(times.waiting_seconds);
  w.done("last", {}, {}, model::process_usage{.cpu_ms = times.last_step_ms});
  const auto summary = views::summaries::read_node_summary(w.reader(), {"wf", 1, 1},
                                                           {.now = w.now});
  REQUIRE(summary);
  REQUIRE(summary->status_name == "SUCCEEDED");
  return summary->overhead;
}

} // namespace

TEST_CASE("the overhead of a run is that of all its steps, although only some are read") {
  const auto alone = overhead_of({}).value();
  CHECK(alone.cpu_ms == 100 * 40);
  CHECK(alone.percent == 80);
  CHECK(alone.text().starts_with("reuse=True would pay: 80% "));
  CHECK(overhead_of({.last_step_ms = 1250}).value().percent == 64);
  CHECK(overhead_of({.function_ms = 33}).value().percent == 34);
}

TEST_CASE("a run reports no overhead if reuse would not pay") {
  CHECK_FALSE(overhead_of({.count = 200, .function_ms = 38}).has_value());
  CHECK_FALSE(overhead_of({.function_ms = std::nullopt}).has_value());
  CHECK_FALSE(overhead_of({.count = 10, .process_ms = 500}).has_value());
  CHECK_FALSE(overhead_of({.count = 24}).has_value());
  CHECK_FALSE(overhead_of({.last_step_ms = 12000}).has_value());
  CHECK_FALSE(overhead_of({.waiting_seconds = 60}).has_value());
}
