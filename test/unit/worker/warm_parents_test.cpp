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
  for (int round = 0; round < 300; ++round) {
    module_list job{"pandas", "pandas.io", "numpy", "gevent", "yaml", "six", "os", "xml.dom"};
    std::ranges::shuffle(job, random);
    job.resize(random() % 9);
    auto parent = root_modules(job, {});
    for (const auto& branch : branches_for(job, parent)) {
      REQUIRE(branch.size() > parent.size());
      REQUIRE(std::equal(parent.begin(), parent.end(), branch.begin()));
      parent = branch;
    }
    REQUIRE(parent == libraries_in(job));
  }
}

TEST_CASE("jobs share the libraries that they import first, unless their memory is limited") {
  const module_list job{"csv", "a", "b", "b.x", "c", "d", "e"};
  CHECK(root_modules(job, {}) == module_list{"a"});
  CHECK(branches_for(job, {"a"})
        == std::vector<module_list>{{"a", "b", "b.x"}, {"a", "b", "b.x", "c"}, libraries_in(job)});
  CHECK(branches_for(job, job).empty());
  sandbox_plan sandbox;
  sandbox.limits.push_back({.controller = "cpu"});
  CHECK(root_modules(job, sandbox) == module_list{"a"});
  sandbox.limits.push_back({.controller = "memory"});
  CHECK(root_modules(job, sandbox) == libraries_in(job));
}

TEST_CASE("a recipe has the libraries of its most recent jobs") {
  module_list joined;
  for (std::size_t number = 0; number <= warm_branches_max; ++number)
    joined = with_module_list(with_module_list(joined, {"a", std::to_string(number)}), {"a", "b"});
  const auto lists = split_module_lists(joined);
  REQUIRE(lists.size() == warm_branches_max);
  CHECK(lists.front() == module_list{"a", "2"});
  CHECK(lists.back() == module_list{"a", "b"});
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
