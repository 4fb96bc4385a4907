#include "actors/executors/process/python/busy_parents.hpp"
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
    auto parent = root_modules(job);
    for (const auto& branch : branches_for(job, parent)) {
      REQUIRE(branch.size() > parent.size());
      REQUIRE(std::equal(parent.begin(), parent.end(), branch.begin()));
      parent = branch;
    }
    REQUIRE(parent == libraries_in(job));
  }
}

TEST_CASE("jobs get branches for their further libraries, unless their memory is limited") {
  const module_list job{"csv", "a", "b", "b.x", "c", "d", "e"};
  CHECK(root_modules(job) == module_list{"a"});
  CHECK(branches_for(job, {"a"})
        == std::vector<module_list>{{"a", "b", "b.x"}, {"a", "b", "b.x", "c"}, libraries_in(job)});
  CHECK(branches_for(job, job).empty());
  sandbox_plan sandbox;
  sandbox.limits.push_back({.controller = "cpu"});
  CHECK(allows_branches(sandbox));
  sandbox.limits.push_back({.controller = "memory"});
  CHECK_FALSE(allows_branches(sandbox));
}

TEST_CASE("a parent without branches has only modules of its job, and libraries in order") {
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

TEST_CASE("without branches, jobs share the libraries that they import first") {
  const module_list job{"csv", "pandas", "yaml"};
  const module_list pandas{"pandas"};
  CHECK(choose_parent_modules(job, {}, {{"pandas", "duckdb"}, {"yaml"}}) == pandas);
  CHECK(choose_parent_modules(job, {}, {pandas, job, libraries_in(job)}) == job);
  CHECK(choose_parent_modules(job, {pandas}, {pandas, job}) == pandas);
  CHECK(larger_parent_modules(job, pandas, {pandas}) == libraries_in(job));
  CHECK(larger_parent_modules({"pandas", "yaml", "six"}, pandas, {job}) == libraries_in(job));
  CHECK(larger_parent_modules(job, libraries_in(job), {}) == job);
}

TEST_CASE("frequent imports get a parent, and rare ones do not") {
  lost_times imports{2};
  for (std::int64_t i = 0; i < 12; ++i) {
    imports.add("hourly", 100'000, i * 3'600'000);
    CHECK_FALSE(imports.take_if_worth_a_parent("hourly", i * 3'600'000));
    imports.add("frequent", 100'000, i * 1000);
    CHECK(imports.take_if_worth_a_parent("frequent", i * 1000) == (i == 10));
  }
}

TEST_CASE("a job takes the idle parent that has most of its libraries") {
  const python_options options;
  idle_parents idle{options};
  int number = 0;
  for (const auto& branch :
       std::vector<module_list>{{"a", "b"}, {"a", "b", "c", "d"}, {"a", "c"}, {"a"}}) {
    auto parent = numbered_parent(++number, "a");
    parent.claim.parent_branches = with_module_list(with_module_list({}, {"a", "x"}), branch);
    idle.add(std::move(parent));
  }
  for (const auto expected : {2, 1, 4, 3})
    CHECK(number_of(idle.take({.key = "a", .branch = {"a", "b", "c"}}, 10)) == expected);
}

TEST_CASE("a job waits briefly for a busy parent that has more of its libraries") {
  busy_parents busy;
  const module_list libraries{"a", "b"};
  busy_parents::waiting_job job;
  busy.add("key", with_module_list({}, libraries), 0);
  CHECK(busy.should_wait(job, "key", libraries, 1, 0));
  CHECK(busy.should_wait(job, "key", {}, std::nullopt, 0));
  CHECK_FALSE(busy.should_wait(job, "key", libraries, 2, 0));
  CHECK_FALSE(busy.should_wait(job, "key", {"a", "c"}, 1, 0));
  CHECK_FALSE(busy.should_wait(job, "other", libraries, std::nullopt, 0));
  constexpr auto later = parent_wait_max_ms;
  busy_parents::waiting_job next{later, later};
  CHECK_FALSE(busy.should_wait(next, "key", libraries, 1, later));
  const auto number = busy.add("key", with_module_list({}, libraries), later);
  CHECK(busy.should_wait(next, "key", libraries, 1, later));
  CHECK_FALSE(busy.should_wait(job, "key", libraries, 1, later));
  busy.remove(number);
  CHECK_FALSE(busy.should_wait(next, "key", libraries, 1, later));
}

TEST_CASE("jobs that keep waiting get a further parent") {
  constexpr std::int64_t job_ms = 20;
  const auto further_parents = [](std::int64_t interval_ms) {
    busy_parents busy;
    int count = 0;
    for (std::int64_t now = 0; now < 100 * interval_ms; now += interval_ms) {
      const auto number = busy.add("key", {}, now);
      busy_parents::waiting_job job{now, now};
      count += busy.should_wait(job, "key", {}, std::nullopt, now) ? 0 : 1;
      busy.remove(number);
      CHECK_FALSE(busy.should_wait(job, "key", {}, 0, now + job_ms));
    }
    return count;
  };
  CHECK(further_parents(job_ms) == 1);
  CHECK(further_parents(20 * job_ms) == 0);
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

TEST_CASE("the parent of an active session serves another run only for lack of capacity") {
  python_options options{.warm_max = 9, .warm_memory_bytes = 100};
  idle_parents idle{options};
  idle.add(numbered_parent(1, "a", "x"));
  idle.add(numbered_parent(2, "a", "y"));
  idle.add(numbered_parent(3, "a"));
  CHECK(number_of(idle.take({.key = "a", .session = "x"}, 10)) == 1);
  CHECK(number_of(idle.take({.key = "a", .session = "z"}, 10)) == 3);
  CHECK(number_of(idle.take({.key = "a"}, 10)) == 0);
  options.warm_max = 1;
  CHECK(number_of(idle.take({.key = "a"}, 10)) == 2);
}

TEST_CASE("the parent of a session that has paused for a second serves another run") {
  const python_options options{.warm_max = 9, .warm_memory_bytes = 100};
  idle_parents idle{options};
  idle.add(numbered_parent(1, "a", "x"));
  idle.add(numbered_parent(2, "a", "y"));
  CHECK(number_of(idle.take({.key = "a", .session = "z"}, 1000)) == 0);
  CHECK(number_of(idle.take({.key = "a", .run = "x"}, 1001)) == 0);
  CHECK(number_of(idle.take({.key = "a", .session = "z"}, 1001)) == 1);
  CHECK(number_of(idle.take({.key = "a", .session = "y"}, 20'000)) == 2);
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
