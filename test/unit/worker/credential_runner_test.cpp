#include "actors/executors/scheduler/credential_runner.hpp"

#include <doctest/doctest.h>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

using namespace tutti;

namespace {

struct launch_list final : worker::job_runner {
  std::map<std::string, worker::job_spec> specs;

  status launch(worker::job_spec spec) override {
    specs[spec.step_uuid] = spec;
    return unit{};
  }

  status attach(std::string) override { return unit{}; }

  bool knows(const std::string& uuid) const override { return specs.contains(uuid); }

  status terminate(const std::string&, std::int64_t) override { return unit{}; }

  void keep_alive() override {}
};

struct late_credentials final : engine::credential_source {
  bool needed = false;
  std::vector<std::function<void(result<engine::credentials>)>> asked;

  bool is_needed(const engine::credential_order&) const override { return needed; }

  void resolve(engine::credential_request,
               std::function<void(result<engine::credentials>)> done) override {
    asked.push_back(std::move(done));
  }
};

/// Each job is named like its owner. Only "quick" needs no look-up, and there is no user "ghost".
struct lookup_world {
  std::shared_ptr<launch_list> inner = std::make_shared<launch_list>();
  std::shared_ptr<late_credentials> source = std::make_shared<late_credentials>();
  std::vector<std::function<void()>> aside;
  std::vector<std::string> refusals;
  int plans = 0;
  std::shared_ptr<actors::credential_runner> runner;

  lookup_world() {
    actors::sandbox_source sandboxes;
    sandboxes.plan = [this](const auto& job) -> result<std::optional<worker::sandbox_plan>> {
      ++plans;
      if (job.owner == "ghost")
        return error{ec::forbidden, "no such user"};
      return std::optional{worker::sandbox_plan{.user = job.owner}};
    };
    sandboxes.may_wait = [](const auto& job) { return job.owner != "quick"; };
    sandboxes.call_aside = [this](auto call) { aside.push_back(std::move(call)); };
    runner = std::make_shared<actors::credential_runner>(
      inner, source, sandboxes, [this](const std::string&, const worker::job_event& event) {
        refusals.push_back(std::get<worker::job_ended>(event).result.message);
      });
  }

  void launch(const std::string& owner) const {
    worker::job_spec spec;
    spec.step_uuid = owner;
    REQUIRE(runner->launch_for({}, {}, {.owner = owner}, spec).has_value());
  }

  /// Empty for a job on the bare host.
  std::string user_of(const std::string& uuid) const {
    return inner->specs.at(uuid).sandbox.value_or(worker::sandbox_plan{}).user;
  }

  void answer_credentials() const {
    const auto done = std::move(source->asked.at(0));
    source->asked.clear();
    done(engine::credentials{.masked = {"secret"}});
  }
};

} // namespace

TEST_CASE_FIXTURE(lookup_world, "a job whose user is looked up lets others pass") {
  launch("ana");
  CHECK(plans == 0);
  CHECK(runner->knows("ana"));
  launch("quick");
  CHECK(user_of("quick") == "quick");
  CHECK_FALSE(inner->knows("ana"));
  aside.at(0)();
  CHECK(user_of("ana") == "ana");
}

TEST_CASE_FIXTURE(lookup_world, "a job whose user is not found is refused, and gets no secrets") {
  source->needed = true;
  launch("ghost");
  aside.at(0)();
  CHECK(refusals == std::vector<std::string>{"no such user"});
  CHECK(source->asked.empty());
  CHECK_FALSE(runner->knows("ghost"));
}

TEST_CASE_FIXTURE(lookup_world, "a job that is ended before its look-up never begins") {
  launch("ana");
  REQUIRE(runner->terminate("ana", 0).has_value());
  aside.at(0)();
  CHECK(refusals.size() == 1);
  CHECK(plans == 0);
  CHECK(inner->specs.empty());
}

TEST_CASE_FIXTURE(lookup_world, "a job with credentials begins with them and in its sandbox") {
  source->needed = true;
  launch("ana");
  aside.at(0)();
  SUBCASE("at its first order") {}
  SUBCASE("also if they were asked for an earlier order") {
    REQUIRE(runner->terminate("ana", 0).has_value());
    launch("ana");
  }
  answer_credentials();
  CHECK(user_of("ana") == "ana");
  CHECK(inner->specs.at("ana").secrets.masked.size() == 1);
}
