#include "runtime/jobs/fence.hpp"
#include "runtime/jobs/queue.hpp"
#include "runtime/jobs/untold_ends.hpp"

#include <doctest/doctest.h>

using namespace tutti;
using namespace tutti::jobs;

namespace {

launch_order order(std::string uuid, needs what = {}, std::uint64_t term = 1) {
  launch_order out;
  out.job.step_uuid = std::move(uuid);
  out.job.needs = std::move(what);
  out.term = term;
  return out;
}

bool always(const needs&) {
  return true;
}

std::string next(queue& from, const std::function<bool(const needs&)>& can = always) {
  auto out = from.take(can);
  return out ? out->job.step_uuid : "";
}

} // namespace

TEST_CASE("jobs get places in the order of their coming") {
  queue all;
  all.push(order("a"));
  all.push(order("b", {{"gpu"}, 0}));
  all.push(order("c"));
  CHECK(next(all) == "a");
  CHECK(next(all) == "b");
  CHECK(next(all) == "c");
  CHECK(next(all).empty());
}

TEST_CASE("a job that fits nowhere holds up only those that ask for the same") {
  queue all;
  const needs gpu{{"gpu"}, 0};
  all.push(order("a", gpu));
  all.push(order("b", gpu));
  all.push(order("c"));
  auto no_gpu = [](const needs& x) { return x.labels.empty(); };
  CHECK(next(all, no_gpu) == "c");
  CHECK(next(all, no_gpu).empty());
  CHECK_FALSE(all.is_free_for(gpu));
  CHECK(all.is_free_for({}));
  CHECK(next(all) == "a");
}

TEST_CASE("a job that found no place after all keeps its turn") {
  queue all;
  all.push(order("a"));
  all.push(order("b", {{"gpu"}, 0}));
  all.put_back(*all.take(always));
  CHECK(next(all) == "a");
}

TEST_CASE("a job waits once, and can be taken out") {
  queue all;
  all.push(order("a"));
  all.push(order("a"));
  all.push(order("b"));
  CHECK(all.size() == 2);
  REQUIRE(all.find("a"));
  CHECK(all.remove("a")->job.step_uuid == "a");
  CHECK_FALSE(all.remove("a"));
  CHECK_FALSE(all.find("a"));
  CHECK(next(all) == "b");
  CHECK(all.empty());
}

TEST_CASE("all that wait come out in their order") {
  queue all;
  all.push(order("a"));
  all.push(order("b", {{"gpu"}, 0}));
  all.push(order("c"));
  auto out = all.take_all();
  REQUIRE(out.size() == 3);
  CHECK(out[1].job.step_uuid == "b");
  CHECK(all.empty());
}

TEST_CASE("the queue counts the bytes of the jobs that wait, each once") {
  queue all;
  for (const auto* uuid : {"a", "b", "c", "b"}) {
    auto one = order(uuid);
    one.job.params_json.assign(100, ' ');
    all.push(std::move(one));
  }
  CHECK(all.bytes() == 300);
  all.remove("b");
  CHECK(next(all) == "a");
  CHECK(all.bytes() == 100);
  all.take_all();
  CHECK(all.bytes() == 0);
}

TEST_CASE("an order comes too late when a newer leader of its shard was heard of") {
  fence seen{1, 2};
  seen.raise({}, 3);
  seen.raise({}, 1);
  CHECK(seen.is_too_late(order("a", {}, 2)));
  CHECK_FALSE(seen.is_too_late(order("a", {}, 3)));
}

TEST_CASE("any order for one of the attempts that finished last comes too late") {
  fence seen{1, 2};
  for (const auto* uuid : {"a", "b", "c"})
    seen.finish(uuid);
  CHECK_FALSE(seen.is_too_late(order("a")));
  CHECK(seen.is_too_late(order("b", {}, 1'000)));
}

TEST_CASE("an end is told ever more seldom until its step has it, and for ever never") {
  untold_ends ends;
  engine::job_update end;
  end.step_uuid = "a";
  ends.add(end);
  std::vector<int> told;
  auto looks = 0;
  while (!ends.empty() && looks < 10'000)
    if (++looks; !ends.look().empty())
      told.push_back(looks);
  CHECK(ends.empty());
  REQUIRE(told.size() > 5);
  for (std::size_t i = 2; i < told.size(); ++i)
    CHECK(told[i] - told[i - 1] == 2 * (told[i - 1] - told[i - 2]));
  ends.add(end);
  ends.remove("a");
  CHECK(ends.empty());
}
