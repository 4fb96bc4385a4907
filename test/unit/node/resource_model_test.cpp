// The scheduler of one node against a model of its machine, which adds up the running processes
// itself and outlives the server.
#include "actors/executors/scheduler/executor.hpp"
#include "test/unit/node/stepwise.hpp"

#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/scheduler/test_coordinator.hpp>
#include <caf/send.hpp>
#include <doctest/doctest.h>

#include <map>
#include <random>
#include <set>

using namespace tutti;

namespace {

constexpr std::int64_t node_cpu_millis = 4000;
constexpr std::int64_t node_memory_mb = 1000;
constexpr std::size_t node_slots = 6;
const gpu_numbers node_gpus{1, 2, 5};

struct modeled_machine final : worker::job_runner {
  std::map<std::string, engine::launch_job> unfinished;
  std::map<std::string, job_allocation> running;

  bool has_capacity_for(jobs::needs sum) const {
    for (const auto& process : running) {
      const auto& needs = unfinished.at(process.first).needs;
      sum.cpu_millis += needs.cpu_millis;
      sum.memory_mb += needs.memory_mb;
      sum.gpus += needs.gpus;
    }
    return running.size() < node_slots && sum.cpu_millis <= node_cpu_millis
           && sum.memory_mb <= node_memory_mb && sum.gpus <= std::ssize(node_gpus);
  }

  status launch(worker::job_spec spec) override {
    if (running.contains(spec.step_uuid))
      return unit{};
    const auto& needs = unfinished.at(spec.step_uuid).needs;
    CHECK(has_capacity_for(needs));
    CHECK(std::ssize(spec.allocated.gpus) == needs.gpus);
    running[spec.step_uuid] = spec.allocated;
    std::set<std::int64_t> unused{node_gpus.begin(), node_gpus.end()};
    for (const auto& process : running)
      for (const auto gpu : process.second.gpus)
        CHECK(unused.erase(gpu) == 1);
    return unit{};
  }

  std::vector<std::string> live_jobs() const override {
    std::vector<std::string> uuids;
    uuids.reserve(running.size());
    for (const auto& process : running)
      uuids.push_back(process.first);
    return uuids;
  }

  job_allocation allocation_of(const std::string& uuid) const override { return running.at(uuid); }

  bool knows(const std::string& uuid) const override { return running.contains(uuid); }

  bool is_live(const std::string& uuid) const override { return knows(uuid); }

  status attach(std::string) override { return unit{}; }

  status terminate(const std::string&, std::int64_t) override { return unit{}; }

  void keep_alive() override {}
};

class modeled_node {
public:
  std::shared_ptr<modeled_machine> machine = std::make_shared<modeled_machine>();
  std::shared_ptr<actors::slot_table> slots;

  explicit modeled_node(std::uint64_t seed) : random_(seed) { restart(); }

  modeled_node(const modeled_node&) = delete;
  modeled_node& operator=(const modeled_node&) = delete;

  ~modeled_node() { stop(); }

  std::int64_t below(std::int64_t bound) {
    return static_cast<std::int64_t>(random_() % static_cast<std::uint64_t>(bound));
  }

  /// The steps repeat their requests in any order, so those that wait may come first.
  void restart() {
    stop();
    const auto steps
      = system_.spawn([]() -> caf::behavior { return {[](const wire::request&) {}}; });
    actors::executor_deps deps;
    deps.runner = machine;
    deps.shards = 1;
    deps.peer = [steps](engine::shard_no) {
      return caf::actor_cast<wire::shard_keeper_actor>(steps);
    };
    deps.now = [] { return engine::time_ms{1}; };
    deps.room = {
      .node = 1, .slots = node_slots, .capacity = {node_cpu_millis, node_memory_mb}, .labels = {}};
    deps.gpus = node_gpus;
    slots = deps.slots;
    executor_ = actors::spawn_executor(system_, std::move(deps));
    for (auto [uuid, job] : machine->unfinished) {
      job.again = true;
      job.find_only = machine->knows(uuid) && below(2) == 0;
      dispatch(std::move(job));
    }
  }

  std::string submit(const model::resources& request, bool is_overdue) {
    engine::launch_job job;
    job.step_uuid = std::to_string(random_());
    job.needs = {.labels = {},
                 .memory_mb = request.memory_mb,
                 .cpu_millis = request.cpu_millis,
                 .gpus = request.gpus};
    job.share.promote_time = is_overdue ? 1 : 0;
    machine->unfinished[job.step_uuid] = job;
    dispatch(job);
    return job.step_uuid;
  }

  model::resources any_request() {
    return {below(2) * 500 * (1 + below(8)), below(2) * 100 * (1 + below(10)),
            below(2) * (1 + below(3))};
  }

  void finish_one(const std::string& except = {}) {
    auto uuids = machine->live_jobs();
    std::erase(uuids, except);
    REQUIRE_FALSE(uuids.empty());
    engine::job_update update;
    update.step_uuid = uuids[random_() % uuids.size()];
    update.phase = engine::job_update::phase_type::ended;
    machine->running.erase(update.step_uuid);
    machine->unfinished.erase(update.step_uuid);
    caf::anon_send(executor_, wire::job_news{std::move(update)});
    run();
  }

private:
  void dispatch(engine::launch_job job) {
    const auto step = engine::step_entity("w", 1, 1, job.step_uuid);
    caf::anon_send(executor_,
                   wire::work{step, std::make_shared<const engine::effect>(std::move(job)), 1});
    run();
  }

  void stop() {
    if (executor_)
      caf::anon_send_exit(executor_, caf::exit_reason::kill);
    run();
  }

  void run() { dynamic_cast<caf::scheduler::test_coordinator&>(system_.scheduler()).run(); }

  std::mt19937_64 random_;
  tutti::test::stepwise settings_;
  caf::actor_system system_{settings_};
  wire::executor_actor executor_;
};

} // namespace

TEST_CASE("a node neither overcommits nor wastes resources, also after restarts") {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    modeled_node node{seed};
    const auto& machine = *node.machine;
    const auto may_reserve = seed % 2 == 0;
    for (auto event = 0; event < 200; ++event) {
      if (const auto choice = node.below(40); choice == 0)
        node.restart();
      else if (choice < 22 || machine.unfinished.empty())
        node.submit(node.any_request(), may_reserve);
      else
        node.finish_one();
      for (const auto& [uuid, job] : machine.unfinished)
        REQUIRE((may_reserve || machine.knows(uuid) || !machine.has_capacity_for(job.needs)));
    }
    // Reservations that block each other would leave nothing to finish.
    while (!machine.unfinished.empty())
      node.finish_one();
    CHECK((node.slots->resources().used == model::resources{}));
  }
}

TEST_CASE("a stream of small steps does not starve a step that needs the whole node") {
  const std::array<model::resources, 3> small{{{1000, 0, 0}, {0, 250, 0}, {0, 0, 1}}};
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    modeled_node node{seed};
    for (std::size_t i = 0; i < node_slots; ++i)
      node.submit(small.at(i % 3), true);
    const auto large = node.submit({node_cpu_millis, node_memory_mb, 3}, true);
    // Nine steps pass it for each resource, and then the running ones finish.
    for (std::size_t finished = 0; !node.machine->knows(large); ++finished) {
      REQUIRE(finished < 9 * small.size() + node_slots);
      for (const auto& request : small)
        node.submit(request, true);
      node.finish_one();
    }
  }
}

TEST_CASE("a backlog for GPUs does not delay the reservation of CPUs") {
  modeled_node node{1};
  const auto training = node.submit({.gpus = 3}, true);
  node.submit({.gpus = 1}, true);
  node.submit({.cpu_millis = 1000}, true);
  const auto large = node.submit({.cpu_millis = node_cpu_millis}, true);
  for (auto finished = 0; !node.machine->knows(large); ++finished) {
    REQUIRE(finished < 10);
    node.submit({.cpu_millis = 1000}, true);
    node.finish_one(training);
  }
}
