#include "actors/executors/process/python/python_files.hpp"
#include "actors/executors/process/python/warm_pool.hpp"
#include "test/support/places.hpp"
#include "test/unit/worker/temp_folder.hpp"

#include <doctest/doctest.h>

#include <sys/wait.h>

#include <algorithm>
#include <filesystem>
#include <thread>

using namespace tutti::worker;

namespace {

/// Jobs are only pretended, but the parents that the pool starts are real.
struct warm_pool_fixture {
  /// Above the kernel's limit.
  static constexpr pid_t pretended_pid = 5'000'000;

  tutti::worker::test::temp_folder temp;
  runner_options options{.runs_dir = temp.path() + "/runs",
                         .ended_dir = {},
                         .step_binary = tutti::test::step_program(),
                         .python = {.package = tutti::python_files(),
                                    .directory = temp.path() + "/python",
                                    .warm_max = 8,
                                    .warm_idle_ms = 26 * warm_parent_age_max_ms,
                                    .warm_memory_bytes = 1'000'000'000,
                                    .warm_directory = temp.path() + "/warm"}};
  python_launcher launcher{options.python};
  supervisor_pool supervisors{options.step_binary};
  warm_pool pool{options, supervisors};

  warm_claim claim(const std::string& run, const std::string& variable) {
    const python_job job{.entry = "json:dumps", .allows_warm_start = true, .run = run};
    job_spec spec;
    spec.step_uuid = "job";
    spec.env.emplace_back("VALUE", variable);
    spec.python = job;
    REQUIRE(launcher.apply(spec).has_value());
    return pool.claim(spec, job);
  }

  /// Returns whether the job has found an idle parent.
  bool run_job(const std::string& run, const std::string& variable, std::int64_t age_ms = 0) {
    auto claimed = claim(run, variable);
    const auto was_warm = pool.take(claimed).has_value();
    pool.keep({.pid = pretended_pid, .link = {}}, claimed, {.age_ms = age_ms});
    pool.on_job_ended(claimed);
    return was_warm;
  }

  /// One for each stored recipe, and one while a parent starts.
  std::ptrdiff_t file_count() const {
    return std::distance(std::filesystem::directory_iterator{options.python.warm_directory}, {});
  }

  void tidy_until_idle(std::size_t count) {
    const auto deadline = supervisor_pool::clock::now() + std::chrono::minutes{2};
    for (pool.tidy(); pool.usage().count != count; pool.tidy()) {
      REQUIRE((pool.next_tidy() < deadline));
      std::this_thread::sleep_until(pool.next_tidy());
    }
  }
};

} // namespace

TEST_CASE_FIXTURE(warm_pool_fixture, "a warm parent is renewed without a job, before it expires") {
  constexpr std::int64_t minute_ms = 60'000;
  run_job("young/1", "young", 50 * minute_ms);
  run_job("aging/1", "aging", 56 * minute_ms);
  run_job("expired/1", "expired", 60 * minute_ms);
  // The aging parent serves until its hour is over.
  tidy_until_idle(4);
  CHECK(file_count() == 3);
  for (const std::string name : {"young", "aging", "expired"}) {
    auto claimed = claim("next/1", name);
    auto parent = pool.take(claimed);
    REQUIRE(parent.has_value());
    CHECK_MESSAGE((parent->pid == pretended_pid) == (name == "young"), name);
    parent->link = {};
    ::waitpid(parent->pid, nullptr, 0);
  }
}

TEST_CASE_FIXTURE(warm_pool_fixture, "an env that changes with each run evicts no other parent") {
  run_job("daily/1", "constant");
  for (int number = 0; number < 300; ++number) {
    const auto value = std::to_string(number);
    const auto run = std::string{"changing/"}.append(value);
    REQUIRE_FALSE(run_job(run, value));
    REQUIRE(run_job(run, value));
  }
  CHECK(file_count() == 5);
  CHECK(run_job("daily/2", "constant"));
  run_job("new/1", "other");
  CHECK(file_count() == 6);
}

TEST_CASE_FIXTURE(warm_pool_fixture, "further values of env are kept once a second run has them") {
  for (const auto* region : {"a", "b", "c", "d"})
    run_job("regions/1", region);
  run_job("regions/1", "e", warm_parent_age_max_ms);
  pool.tidy();
  CHECK(file_count() == 4);
  run_job("regions/2", "e");
  CHECK(file_count() == 5);
}
