#include "test/scenario/support/world.hpp"

/// Work on many large instances of signals is cut by bytes, not only by count.
using namespace tutti;
using namespace tutti::scenario;

namespace {

constexpr std::size_t slice_bytes_max = 1'500'000;

/// About 100 KB.
std::string large_params(int number) {
  auto out = R"({"i": )" + std::to_string(number);
  for (auto i = 0; i < 50; ++i)
    out += ", \"p" + std::to_string(i) + "\": \"" + std::string(2000, 'x') + "\"";
  return out + "}";
}

} // namespace

TEST_CASE("a large instance is told to a few listeners at a time") {
  world w;
  w.push(one_noop() + "run_strategy: parallel\nworkflow_concurrency: 20",
         {.dependencies = {{"a", R"([{"name": "s"}])"}}});
  w.starts(20);
  w.announce("s", large_params(1));
  CHECK(w.rows_of('A') == 0);
  CHECK(w.decision_bytes_max < slice_bytes_max);
}

TEST_CASE("large instances are forgotten a few at a time") {
  world w;
  w.options().signals_kept = 1;
  w.options().signal_retention_ms = 1000;
  for (auto i = 0; i < 20; ++i)
    w.announce("s", large_params(i));
  w.pass(5);
  CHECK(w.rows_of('n') == 1);
  CHECK(w.decision_bytes_max < slice_bytes_max);
}

TEST_CASE("large starts that found the queue full come again a few at a time") {
  world w;
  w.options().queued_starts_max = 0;
  w.push(one_noop(), {.triggers = R"([{"definitions": {"s": {}}}])"});
  for (auto i = 0; i < 20; ++i)
    w.announce("s", large_params(i));
  w.options().queued_starts_max = 100;
  w.pass(60);
  CHECK(w.run(20) == "SUCCEEDED");
  CHECK(w.decision_bytes_max < slice_bytes_max);
}
