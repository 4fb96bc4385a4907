#include "actors/executors/process/python/idle_parents.hpp"
#include "actors/executors/process/python/preload_choice.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>

using namespace tutti::worker;

namespace {

/// Was created and used at the time `number`, which is also its process ID.
idle_parent numbered_parent(int number, const char* key, const std::string& session = "") {
  return {.process = {.pid = number, .link = {}},
          .claim = {.key = key, .session = session, .run = session},
          .state = {.parent_bytes = 10, .session_bytes = session.empty() ? 0 : 5},
          .used_ms = number,
          .created_ms = number};
}

int number_of(const std::optional<idle_parent>& parent) {
  return parent ? parent->process.pid : 0;
}

} // namespace

TEST_CASE("a warm parent has only modules of its job, and libraries in the job's order") {
  std::mt19937 random{1}; // NOLINT(cert-msc32-c,cert-msc51-cpp): repeatable
  std::vector<module_list> existing;
  while (existing.size() < 300) {
    module_list job{"pandas", "numpy", "gevent", "os", "xml.dom"};
    std::ranges::shuffle(job, random);
    job.resize(random() % 6);
    const auto parent = choose_parent_modules(job, {}, existing);
    for (const auto& module : parent)
      REQUIRE(std::ranges::count(job, module) == 1);
    auto first = libraries_in(job);
    REQUIRE(first.empty() == libraries_in(parent).empty());
    first.resize(libraries_in(parent).size());
    REQUIRE(first == libraries_in(parent));
    existing.push_back(random() % 4 == 0 ? larger_parent_modules(job, parent, existing) : parent);
  }
}

TEST_CASE("jobs share the libraries that they import first") {
  const module_list job{"csv", "pandas", "yaml"};
  const module_list pandas{"pandas"};
  CHECK(choose_parent_modules(job, {}, {{"pandas", "duckdb"}, {"yaml"}}) == pandas);
  CHECK(choose_parent_modules(job, {}, {pandas, job, libraries_in(job)}) == job);
  CHECK(choose_parent_modules(job, {pandas}, {pandas, job}) == pandas);
  CHECK(larger_parent_modules(job, pandas, {pandas}) == libraries_in(job));
  CHECK(larger_parent_modules({"pandas", "yaml", "six"}, pandas, {job}) == libraries_in(job));
  CHECK(larger_parent_modules(job, libraries_in(job), {}) == job);
}

TEST_CASE("slow or frequent imports get a parent, and rare fast ones do not") {
  import_costs costs;
  CHECK(costs.add("slow", 300'000, 0));
  for (std::int64_t i = 0; i < 12; ++i) {
    CHECK_FALSE(costs.add("hourly", 100'000, i * 3'600'000));
    CHECK(costs.add("frequent", 100'000, i * 1000) == (i == 10));
  }
}

TEST_CASE("a lack of memory removes spare parents first, and those with a session last") {
  python_options options{.warm_max = 9, .warm_memory_bytes = 45};
  idle_parents idle{options};
  idle.add(numbered_parent(1, "a", "run"));
  idle.add(numbered_parent(2, "b"));
  idle.add(numbered_parent(3, "c"));
  idle.add(numbered_parent(4, "c"));
  CHECK(number_of(idle.take_excess()) == 0);
  options.warm_memory_bytes = 15;
  for (const auto expected : {3, 2, 4, 0})
    CHECK(number_of(idle.take_excess()) == expected);
}

TEST_CASE("the parent of a session serves another run only for lack of capacity") {
  python_options options{.warm_max = 9, .warm_memory_bytes = 100};
  idle_parents idle{options};
  idle.add(numbered_parent(1, "a", "x"));
  idle.add(numbered_parent(2, "a", "y"));
  idle.add(numbered_parent(3, "a"));
  CHECK(number_of(idle.take({.key = "a", .session = "x"})) == 1);
  CHECK(number_of(idle.take({.key = "a", .session = "z"})) == 3);
  CHECK(number_of(idle.take({.key = "a"})) == 0);
  options.warm_max = 1;
  CHECK(number_of(idle.take({.key = "a"})) == 2);
}

TEST_CASE("sessions, spare parents and old parents expire") {
  const python_options options{.warm_idle_ms = 2 * warm_parent_age_max_ms};
  idle_parents idle{options};
  idle.add(numbered_parent(1, "a", "x"));
  idle.add(numbered_parent(2, "a"));
  CHECK(idle.take_expired(29'000).empty());
  CHECK(idle.bytes() == 25);
  CHECK(idle.take_expired(31'000).empty());
  CHECK(idle.bytes() == 20);
  CHECK(idle.take_expired(301'000).size() == 1);
  CHECK(idle.take_expired(warm_parent_age_max_ms + 1).empty());
  CHECK(idle.take_expired(warm_parent_age_max_ms + 2).size() == 1);
}
