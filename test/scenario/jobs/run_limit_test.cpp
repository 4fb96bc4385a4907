#include "runtime/views/rows.hpp"
#include "runtime/views/why.hpp"
#include "test/scenario/keys/keyed_world.hpp"

#include <random>

using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

class customers_world : public keyed_world {
public:
  void push_limit(int slots, int limit) {
    push(fmt::format("run_strategy: parallel\nworkflow_concurrency: {}\nparams: {{customer: a}}\n"
                     "run_limit: {{key: customer, concurrency: {}}}\n{}",
                     slots, limit, one_job("retry: {errors: 0}")),
         {.step_concurrency = 1000});
  }

  /// One run for each letter.
  void start_for(std::string_view customers) {
    for (const auto customer : customers) {
      auto request = start_order();
      request.request.run_params
        = model::param_map{{"customer", model::make_param(model::value{std::string(1, customer)})}};
      REQUIRE(start_with(std::move(request)));
    }
  }

  /// The instances whose latest runs are in progress.
  std::vector<std::int64_t> in_progress() const {
    std::vector<std::int64_t> found;
    for (std::int64_t instance = 1; instance <= instances(); ++instance)
      if (run(instance) == "IN_PROGRESS")
        found.push_back(instance);
    return found;
  }

  std::size_t limit_rows() const {
    std::size_t count = 0;
    for (const auto& shard : shards())
      for (const auto& [key, value] : shard.items)
        count += key.starts_with("#rk") || key.starts_with("#rw") || key.starts_with("#rr") ? 1 : 0;
    return count;
  }

  /// The iterations of the loop `each` that have a job.
  std::vector<std::int64_t> working(std::int64_t total, const std::string& step = "work") const {
    std::vector<std::int64_t> found;
    for (std::int64_t number = 1; number <= total; ++number)
      if (const auto at = iteration("each", number); run(at) == "IN_PROGRESS" && has_job(step, at))
        found.push_back(number);
    return found;
  }

  void push_loop(const std::string& values, const std::string& job, int concurrency) {
    push(
      fmt::format("jobs: [foreach: {{id: each, concurrency: {}, loop_params: {{{}}}, jobs: [job: "
                  "{{id: work, type: shell, command: x, retry: {{errors: 0}}, {}}}]}}]",
                  concurrency, values, job));
  }
};

using numbers = std::vector<std::int64_t>;

/// The reference: after each change, every run in order starts if a slot and its key are free.
struct plain_queue {
  std::size_t slots = 1;
  std::int64_t limit = 1;
  std::string customers{}; ///< by instance, from 0
  std::set<std::int64_t> queued{};
  std::set<std::int64_t> running{};

  char customer_of(std::int64_t instance) const {
    return customers.at(static_cast<std::size_t>(instance - 1));
  }

  numbers launch() {
    for (const auto instance : std::set{queued})
      if (running.size() < slots
          && std::ranges::count(running, customer_of(instance), [this](auto other) {
               return customer_of(other);
             }) < limit)
        running.insert(queued.extract(instance));
    return {running.begin(), running.end()};
  }
};

constexpr auto one_for_each_customer = "limits: {name: crm, key: customer, concurrency: 1}";

} // namespace

TEST_CASE("runs with a limit start as in a plain queue that checks every run after each change") {
  std::int64_t passed_count = 0;
  for (unsigned seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    std::mt19937 random{seed};
    const auto one_of = [&](const std::set<std::int64_t>& all) {
      return *std::next(all.begin(), static_cast<std::int64_t>(random() % all.size()));
    };
    customers_world w;
    plain_queue expected{.slots = 2 + seed % 3, .limit = 1 + seed % 2};
    w.push_limit(static_cast<int>(expected.slots), static_cast<int>(expected.limit));
    for (auto turn = 0; turn < 40 || !expected.running.empty(); ++turn) {
      const auto choice = turn < 40 ? random() % 10 : 0;
      if (choice < 3 && !expected.running.empty()) {
        w.done("a", expected.running.extract(one_of(expected.running)).value());
      } else if (choice == 3 && !expected.queued.empty()) {
        w.stop(expected.queued.extract(one_of(expected.queued)).value());
      } else {
        expected.customers += "aaabbc"[random() % 6];
        w.start_for(expected.customers.substr(expected.customers.size() - 1));
        expected.queued.insert(std::ssize(expected.customers));
      }
      REQUIRE(w.in_progress() == expected.launch());
      passed_count += !expected.queued.empty()
                      && *expected.queued.begin() < *expected.running.rbegin();
    }
    CHECK(w.limit_rows() == 0);
  }
  CHECK(passed_count > 20);
}

TEST_CASE("a run that waits for its key names the key and the run that has it") {
  customers_world w;
  w.push_limit(5, 1);
  w.start_for("baa");
  CHECK(views::why(w.reader(), {"wf", 3, 0}, "").value().reasons.at(0).reason.message
        == "run_limit allows 1 run at a time for [customer=a]; run 2 is running");
}

TEST_CASE("a restart waits for its key, also if its version has no limit") {
  customers_world w;
  w.push("run_strategy: parallel\nparams: {customer: a}\n" + one_job("retry: {errors: 0}"));
  w.start_for("a");
  w.user_error("a");
  w.push_limit(5, 1);
  w.start_for("aab");
  w.restart();
  CHECK(w.in_progress() == numbers{2, 4});
  w.done("a", 2);
  CHECK(w.in_progress() == numbers{1, 4});
}

TEST_CASE("the next start applies a new limit to the runs that wait, in their order") {
  customers_world w;
  w.push_limit(9, 1);
  w.start_for("aaaa");
  w.push_limit(9, 3);
  w.start_for("a");
  CHECK(w.in_progress() == numbers{1, 2, 3});
  w.push_limit(9, 1);
  w.start_for("a");
  w.done("a", 1);
  w.done("a", 2);
  CHECK(w.in_progress() == numbers{3});
  w.done("a", 3);
  CHECK(w.in_progress() == numbers{4});
}

TEST_CASE("a pause holds a released run, and a stop of all runs leaves no rows of the limit") {
  customers_world w;
  w.push_limit(5, 1);
  w.start_for("aaabb");
  REQUIRE(w.ask(workflow_entity("wf"), pause_workflow{.paused = true, .caller = "ana"}));
  w.done("a", 1);
  CHECK(w.in_progress() == numbers{4});
  REQUIRE(w.ask(workflow_entity("wf"), pause_workflow{.paused = false, .caller = "ana"}));
  CHECK(w.in_progress() == numbers{2, 4});
  w.stop_all();
  w.pass(5);
  CHECK(w.runs(5) == "SUCCEEDED STOPPED STOPPED STOPPED STOPPED");
  CHECK(w.limit_rows() == 0);
}

TEST_CASE("a backfill obeys the limit, and yields its key to a regular run") {
  customers_world w;
  w.push_limit(5, 1);
  w.backfill(1, 3);
  w.start_for("ab");
  CHECK(w.in_progress() == numbers{1, 5});
  w.done("a", 1);
  CHECK(w.in_progress() == numbers{4, 5});
  w.done("a", 4);
  CHECK(w.in_progress() == numbers{2, 5});
}

TEST_CASE("values that are long or contain separators have keys of their own") {
  const auto key_of = [](const std::string& first, const std::string& second) {
    model::param_map params{{"a", {}}, {"b", {}}};
    params.find("a")->evaluated_result = model::value{first};
    params.find("b")->evaluated_result = model::value{second};
    return run_limit_key({.key = "a,b"}, params);
  };
  CHECK(key_of("müller", "eu") == "a=müller, b=eu");
  CHECK(key_of("x, b=y", "z") != key_of("x", "y, b=z"));
  const std::string long_value(5000, 'x');
  CHECK(key_of(long_value + "1", "") != key_of(long_value + "2", ""));
  CHECK(key_of(long_value, std::string(1, '\0')).size() < 100);
}

// -- iterations -----------------------------------------------------------------------------------

TEST_CASE("iterations that are sorted by key do not wait behind the first key") {
  customers_world w;
  w.push_loop("customer: [a, a, a, a, b, b, c, d]", one_for_each_customer, 3);
  w.start();
  CHECK(w.working(8) == numbers{1, 5, 7});
  w.done("work", w.iteration("each", 5));
  CHECK(w.working(8) == numbers{1, 6, 7});
  w.done("work", w.iteration("each", 7));
  CHECK(w.working(8) == numbers{1, 6, 8});
  // No other key is left, so the free slot is not kept empty.
  w.done("work", w.iteration("each", 8));
  CHECK(w.running("each") == 3);
  for (const auto number : {6, 1, 2, 3, 4})
    w.done("work", w.iteration("each", number));
  CHECK(w.run() == "SUCCEEDED");
}

TEST_CASE("the order of iterations follows a key that the step computes from its item") {
  customers_world w;
  w.push_loop(
    "file: [a1, a2, a3, b1]",
    std::string{"params: {\"!customer\": \"file.substring(0, 1)\"}, "} + one_for_each_customer, 2);
  w.start();
  CHECK(w.working(4) == numbers{1, 4});
}

TEST_CASE("a failure keeps postponed iterations from starting, and a restart runs them") {
  customers_world w;
  w.push_loop("customer: [a, a, a, b, b]", one_for_each_customer, 2);
  w.start();
  w.user_error("work", w.iteration("each", 4));
  w.done("work", w.iteration("each", 1));
  CHECK(w.run() == "FAILED");
  CHECK(w.details("each") == R"({"FAILED":[4],"SUCCEEDED":[1]})");
  w.finish_jobs();
  w.restart();
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.details("each") == R"({"SUCCEEDED":[[1,5]]})");
  CHECK(w.leaf_count() == 5);
}
