// The pools of members and the agents of executors on one thread, with virtual time and seeded
// faults. Steps, shards, links and processes are models.
#include "actors/executors/agent/job_agent.hpp"
#include "actors/executors/pool/executor_pool.hpp"
#include "runtime/jobs/queue.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <random>
#include <set>

using namespace tutti;

namespace {

using phase = engine::job_update::phase_type;
using jobs::pool::decode_frame;

constexpr std::int64_t simulated_lease_ms = job_lease::base_ms;
constexpr std::uint64_t slots = 2;
constexpr std::int64_t cpu_millis = 2000;
const gpu_numbers machine_gpus{3, 7};

struct member;
struct machine;

struct modeled_step {
  std::size_t leader = 0;
  std::optional<model::executor_ref> executor{};
  std::int64_t dispatch_count = 0;
  std::optional<phase> end{};
  int starts = 0;
  jobs::needs needs{};
  job_allocation allocated{};
  std::int64_t alive_until_ms = 0; ///< of its process
};

struct world {
  std::mt19937_64 random;
  std::int64_t now = 1;
  std::multimap<std::int64_t, std::function<void()>> events{};
  std::map<std::string, modeled_step> steps{};
  std::vector<std::unique_ptr<member>> members{};
  std::vector<std::unique_ptr<machine>> machines{};
  std::uint64_t last_number = 0;
  std::size_t ended = 0;
  bool has_only_long_jobs = false;
  bool is_single_node = false;

  std::size_t below(std::size_t bound) { return random() % bound; }

  void after(std::size_t ms, std::function<void()> event) {
    events.emplace(now + static_cast<std::int64_t>(ms), std::move(event));
  }

  void run_next_event() {
    auto next = events.extract(events.begin());
    now = std::max(now, next.key());
    next.mapped()();
  }

  void run_until(std::int64_t time_ms) {
    while (now < time_ms)
      run_next_event();
  }

  void dispatch(const std::string& uuid);
  void update(const engine::job_update& update);
};

struct member final : actors::pool_scheduler {
  world& all;
  std::size_t index;
  std::optional<actors::executor_pool> pool{};
  jobs::queue queue{};
  std::set<std::int64_t> alarms{};

  member(world& owner, std::size_t position) : all(owner), index(position) { start(); }

  void start(std::int64_t lease_ms = simulated_lease_ms) {
    queue.clear();
    pool.emplace(actors::pool_deps{.node = index + 1,
                                   .expects_executors = true,
                                   .lease_ms = lease_ms,
                                   .send = all.is_single_node
                                             ? decltype(actors::pool_deps::send){}
                                             : std::bind_front(&member::send, this),
                                   .remote_leader =
                                     [this](const engine::entity_id& step) {
                                       const auto leader = all.steps.at(step.step_id).leader;
                                       return leader == index ? 0 : leader + 1;
                                     }},
                 *this);
  }

  /// Frames between members are lost now and then, and overtake each other.
  void send(jobs::node_no to, std::string_view payload) {
    const auto frame = std::make_shared<jobs::pool::frame>(*decode_frame(payload));
    for (const auto& other : all.members)
      if (other.get() != this && (to == 0 || to == other->index + 1) && all.below(50) != 0)
        all.after(1 + all.below(20), [receiver = other.get(), from = index + 1, frame] {
          receiver->run([&](auto& target) { target.on_member_frame(from, *frame); });
        });
  }

  void run(const actors::pool_task& task) {
    pool->set_time(all.now);
    task(*pool);
    const auto due = pool->advance();
    if (!due || (!alarms.empty() && *alarms.begin() <= *due))
      return;
    alarms.insert(*due);
    all.events.emplace(*due, [this, due] {
      alarms.erase(*due);
      run([](auto&) {});
    });
  }

  std::vector<jobs::pool::slot_demand> waiting_jobs() const override {
    std::vector<jobs::pool::slot_demand> lanes;
    for (auto& lane : queue.lanes())
      lanes.push_back(jobs::pool::demand_of(std::move(lane)));
    return lanes;
  }

  std::optional<jobs::launch_order> take_job(const jobs::pool::slot_grant& grant) override {
    return queue.take([&](const jobs::needs& what) { return jobs::pool::fits(what, grant); });
  }

  void update_step(const engine::entity_id& /*step*/, const engine::job_update& update) override {
    all.after(1 + all.below(30), [this, update] { all.update(update); });
  }

  bool still_leads(const jobs::launch_order& order) const override {
    return all.steps.at(order.job.step_uuid).leader == index;
  }

  bool reaches_majority() const override { return true; }

  bool sees_all_live_members() const override { return true; }

  engine::time_ms wall_time() const override { return all.now; }
};

struct machine final : actors::agent_host, worker::job_runner {
  world& all;
  std::uint64_t id;
  std::optional<actors::job_agent> agent{};
  std::map<std::string, std::optional<phase>> directories{}; ///< with the result
  member* gateway = nullptr;
  std::uint64_t link = 0;
  std::uint64_t session = 0;
  bool had_fault = false;

  machine(world& owner, std::uint64_t number) : all(owner), id(number) { start(); }

  void start() {
    session = ++all.last_number;
    agent.emplace(jobs::pool::executor_info{.ref = {id, session, "e"},
                                            .slots = slots,
                                            .cpu_millis = cpu_millis,
                                            .gpus = machine_gpus},
                  *this, *this);
    tick(session);
    connect();
  }

  void tick(std::uint64_t of_session) {
    if (of_session == session)
      all.after(static_cast<std::size_t>(agent->tick()), [this, of_session] { tick(of_session); });
  }

  void connect() { connect_to(all.below(all.members.size())); }

  void connect_to(std::size_t member_index) {
    disconnect();
    gateway = all.members[member_index].get();
    link = ++all.last_number;
    const auto deliver = [this, on = link](const std::string& payload) {
      all.after(2, [this, on, payload] {
        if (on == link)
          agent->on_frame(*decode_frame(payload));
      });
    };
    gateway->run([&](auto& pool) { pool.on_connected(link, {"", deliver, [](const auto&) {}}); });
    agent->on_connected();
  }

  void disconnect() {
    if (gateway != nullptr)
      std::exchange(gateway, nullptr)->run([&](auto& pool) { pool.on_disconnected(link); });
    link = 0;
  }

  /// The member notices only after its own limit of silence.
  void disconnect_silently() {
    if (gateway != nullptr)
      all.after(12'000, [left = std::exchange(gateway, nullptr), on = link] {
        left->run([&](auto& pool) { pool.on_disconnected(on); });
      });
    link = 0;
  }

  void report(const std::string& uuid, phase what) {
    engine::job_update update;
    update.step_uuid = uuid;
    update.phase = what;
    all.after(1, [this, update] { agent->on_update(update); });
  }

  std::int64_t steady_ms() const override { return all.now; }

  engine::time_ms wall_time() const override { return all.now; }

  void send(const jobs::pool::frame& frame) override {
    all.after(2, [this, on = link, frame] {
      if (on == link && gateway != nullptr)
        gateway->run([&](auto& pool) { pool.on_executor_frame(on, frame); });
    });
  }

  void check_resources() const {
    auto free_millis = cpu_millis;
    std::set<std::int64_t> free_gpus{machine_gpus.begin(), machine_gpus.end()};
    for (const auto& uuid : live_jobs()) {
      const auto allocated = allocation_of(uuid);
      free_millis -= allocated.cpu_millis;
      for (const auto gpu : allocated.gpus)
        REQUIRE(free_gpus.erase(gpu) == 1);
    }
    REQUIRE(free_millis >= 0);
  }

  job_allocation allocation_of(const std::string& uuid) const override {
    return all.steps.at(uuid).allocated;
  }

  status launch(const jobs::pool::run_request& request, const gpu_numbers& gpus,
                std::int64_t job_lease_ms, bool /*login_required*/) override {
    const auto uuid = request.order.job.step_uuid;
    auto& step = all.steps.at(uuid);
    REQUIRE(++step.starts == 1);
    REQUIRE_FALSE(step.end);
    REQUIRE(live_jobs().size() < slots);
    step.alive_until_ms = all.now + job_lease_ms;
    directories[uuid];
    REQUIRE(std::ssize(gpus) == step.needs.gpus);
    step.allocated = {.cpu_millis = step.needs.cpu_millis, .gpus = gpus};
    check_resources();
    report(uuid, phase::started);
    all.after(all.has_only_long_jobs || all.below(20) == 0 ? 100'000 : 500 + all.below(5000),
              [this, uuid, &step] {
                const auto result = all.now <= step.alive_until_ms ? phase::ended : phase::lost;
                step.alive_until_ms = 0;
                directories[uuid] = result;
                report(uuid, result);
              });
    return unit{};
  }

  result<jobs::pool::log_piece> read_log(const std::string&, bool, std::int64_t,
                                         std::int64_t) override {
    return jobs::pool::log_piece{};
  }

  void erase(const std::string& uuid) override { directories.erase(uuid); }

  void save_draining(bool) override {}

  status launch(worker::job_spec) override { return unit{}; }

  status attach(std::string uuid) override {
    report(uuid, directories.at(uuid).value_or(phase::started));
    return unit{};
  }

  bool knows(const std::string& uuid) const override { return directories.contains(uuid); }

  bool is_live(const std::string& uuid) const override {
    return knows(uuid) && !directories.at(uuid);
  }

  std::vector<std::string> live_jobs() const override {
    std::vector<std::string> live;
    for (const auto& [uuid, result] : directories)
      if (!result)
        live.push_back(uuid);
    return live;
  }

  status terminate(const std::string&, std::int64_t) override { return unit{}; }

  void keep_alive() override {
    for (const auto& uuid : live_jobs())
      if (auto& until_ms = all.steps.at(uuid).alive_until_ms; all.now <= until_ms)
        until_ms = all.now + simulated_lease_ms / 2;
  }
};

void world::dispatch(const std::string& uuid) {
  auto& step = steps.at(uuid);
  jobs::launch_order order;
  order.step.step_id = order.job.step_uuid = uuid;
  order.queue_time = now;
  order.job.needs = step.needs;
  order.job.lease_ms = simulated_lease_ms;
  order.job.executor = step.executor;
  order.job.dispatch_count = ++step.dispatch_count;
  auto& leader = *members[step.leader];
  leader.run([&](auto& pool) {
    if (!pool.launch(order))
      leader.queue.push(order);
  });
}

void world::update(const engine::job_update& update) {
  auto& step = steps.at(update.step_uuid);
  if (update.phase == phase::placed && !step.executor
      && update.dispatch_count == step.dispatch_count) {
    step.executor = update.executor;
    dispatch(update.step_uuid);
  }
  if (!jobs::pool::is_final(update))
    return;
  if (!step.end) {
    // A retry must not overlap with the process, and only a fault may lose a job.
    REQUIRE(step.alive_until_ms < now);
    REQUIRE((update.phase == phase::ended || machines[step.executor->id - 1]->had_fault));
    step.end = update.phase;
    ++ended;
  }
  members[step.leader]->run([&](auto& pool) { pool.forget(update.step_uuid); });
}

void crash_member(world& all) {
  auto& victim = *all.members[all.below(all.members.size())];
  victim.start();
  for (const auto& one : all.machines)
    if (one->gateway == &victim)
      one->connect();
  for (auto& [uuid, step] : all.steps) {
    if (step.leader != victim.index || step.end)
      continue;
    step.leader = all.below(all.members.size());
    all.dispatch(uuid);
  }
}

/// A restart or a partition.
void disturb_executor(world& all) {
  auto& victim = *all.machines[all.below(all.machines.size())];
  victim.had_fault = true;
  victim.disconnect();
  if (all.below(2) == 0)
    victim.start();
  else
    all.after(all.below(3 * simulated_lease_ms), [&victim] { victim.connect(); });
}

/// Returns the number of lost jobs.
std::size_t simulate(std::uint64_t seed, std::size_t member_count, std::size_t executor_count) {
  INFO("seed ", seed);
  world all{std::mt19937_64{seed}};
  for (std::size_t i = 0; i < member_count; ++i)
    all.members.push_back(std::make_unique<member>(all, i));
  for (std::size_t i = 0; i < executor_count; ++i)
    all.machines.push_back(std::make_unique<machine>(all, i + 1));
  for (std::size_t i = 0; i < 10 * executor_count; ++i) {
    all.after(all.below(20'000), [&all, uuid = std::to_string(i)] {
      auto& step = all.steps[uuid];
      step.leader = all.below(all.members.size());
      step.needs.cpu_millis = 500 * static_cast<std::int64_t>(all.below(4));
      step.needs.gpus = static_cast<std::int64_t>(all.below(3));
      all.dispatch(uuid);
    });
  }
  for (std::size_t i = 0; i < 3; ++i)
    all.after(all.below(60'000), [&all] { crash_member(all); });
  for (std::size_t i = 0; i <= executor_count / 5; ++i)
    all.after(all.below(60'000), [&all] { disturb_executor(all); });
  for (std::size_t i = 0; i <= executor_count / 5; ++i)
    all.after(all.below(60'000), [&all] {
      auto& mover = *all.machines[all.below(all.machines.size())];
      mover.disconnect_silently();
      mover.connect();
    });
  while (all.ended < 10 * executor_count) {
    REQUIRE(all.now < 30 * simulated_lease_ms);
    all.run_next_event();
  }
  return static_cast<std::size_t>(std::count_if(
    all.steps.begin(), all.steps.end(), [](const auto& x) { return x.second.end == phase::lost; }));
}

TEST_CASE("jobs on executors run at most once and finish, while frames and nodes are lost") {
  std::size_t lost = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed)
    lost += simulate(seed, 1 + seed % 5, 1 + seed % 12);
  CHECK(lost > 0);
}

TEST_CASE("the same holds for 15 members and 300 executors") {
  CHECK(simulate(1, 15, 300) > 0);
}

TEST_CASE("a running job keeps its lease across a restart of its only member") {
  world all{.random = std::mt19937_64{1}, .has_only_long_jobs = true, .is_single_node = true};
  auto& server = *all.members.emplace_back(std::make_unique<member>(all, 0));
  auto& executor = *all.machines.emplace_back(std::make_unique<machine>(all, 1));
  const auto& step = all.steps["a"];
  all.dispatch("a");
  all.run_until(9000);
  executor.disconnect();
  SUBCASE("it survives 40 seconds") {
    all.run_until(all.now + 40'000);
    server.start();
    all.dispatch("a");
    executor.connect();
    all.run_until(2 * simulated_lease_ms);
    CHECK((step.end == phase::ended));
  }
  SUBCASE("it is killed before a node that it cannot reach gives it up") {
    executor.had_fault = true;
    while (!step.end)
      all.run_next_event();
    const auto grace_ms = job_lease::grace_period(simulated_lease_ms);
    CHECK(step.alive_until_ms - grace_ms + job_lease::kill_delay(grace_ms) < all.now);
    CHECK(all.now < 75'000);
  }
  SUBCASE("a shorter lease does not give it up while it runs") {
    executor.had_fault = true;
    server.start(5000);
    all.dispatch("a");
    all.run_until(2 * simulated_lease_ms);
    CHECK((step.end == phase::lost));
  }
}

TEST_CASE("all members follow an executor that has moved, before its old connection times out") {
  world all{std::mt19937_64{1}};
  for (std::size_t i = 0; i < 3; ++i)
    all.members.push_back(std::make_unique<member>(all, i));
  auto& executor = *all.machines.emplace_back(std::make_unique<machine>(all, 1));
  executor.connect_to(0);
  all.run_until(2000);
  executor.disconnect_silently();
  all.steps["sent on the broken link"].leader = 0;
  all.dispatch("sent on the broken link");
  all.run_until(4000);
  executor.connect_to(1);
  all.run_until(10'000);
  CHECK(all.steps.at("sent on the broken link").starts == 1);
  for (const auto& one : all.members)
    CHECK(one->pool->status().executors.at(0).node == 2);
}

} // namespace
