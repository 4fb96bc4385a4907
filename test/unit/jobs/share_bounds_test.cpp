#include "runtime/jobs/broker/broker.hpp"
#include "runtime/jobs/pool/slot_allocator.hpp"
#include "runtime/jobs/queue.hpp"
#include "test/support/share_model.hpp"

#include <doctest/doctest.h>

#include <array>
#include <utility>

using namespace tutti;

namespace {

/// Executors of member 1. The steps of the owner `bulk` wait at the member `bulk_member`.
class modeled_executors : public test::shared_capacity {
public:
  modeled_executors(std::int64_t slots, jobs::node_no bulk_member,
                    std::int64_t jobs::needs::*resource)
    : bulk_member_(bulk_member),
      resource_(resource) {
    const std::int64_t count = slots % 2 == 0 ? 2 : 1;
    step_amount_ = capacity / (slots / count);
    for (std::int64_t id = 1; id <= count; ++id) {
      jobs::pool::heartbeat beat;
      beat.info.ref.id = static_cast<std::uint64_t>(id);
      beat.info.slots = static_cast<std::uint64_t>(slots / count);
      beat.info.memory_mb = beat.info.cpu_millis = capacity;
      beat.info.gpus.resize(capacity);
      allocator_.on_heartbeat(std::move(beat));
    }
  }

  void set_time(engine::time_ms now) override {
    now_ = now;
    grant();
  }

  void submit(std::int64_t id, const engine::job_share& share, test::step_size size) override {
    jobs::launch_order order;
    order.job.step_uuid = std::to_string(id);
    order.job.share = share;
    order.job.needs.*resource_ = size == test::step_size::large ? capacity : step_amount_;
    order.queue_time = now_;
    queues_[share.owner == "bulk" ? bulk_member_ : 1].push(std::move(order));
    grant();
  }

  void finish(std::int64_t id) override {
    allocator_.on_job_ended(executor_of_.at(id), std::to_string(id), now_);
    grant();
  }

  std::vector<std::int64_t> take_started() override { return std::exchange(started_, {}); }

private:
  static constexpr std::int64_t capacity = 1000;

  void report_demand() {
    for (auto& [member, queue] : queues_) {
      std::vector<jobs::pool::slot_demand> lanes;
      for (auto& lane : queue.lanes())
        lanes.push_back(jobs::pool::demand_of(std::move(lane)));
      allocator_.set_demand(member, std::move(lanes), now_);
      queue.advance(now_);
    }
  }

  void grant() {
    report_demand();
    while (const auto next = allocator_.next_grant(now_, now_)) {
      const auto& slot = next->second;
      const auto order = queues_[next->first].take(
        [&](const jobs::needs& what) { return jobs::pool::fits(what, slot); },
        {.usage = &slot.usage, .is_for_oldest = slot.is_for_oldest});
      REQUIRE(order.has_value());
      allocator_.on_start_sent(slot.executor.id, {.order = *order, .grant = slot.number});
      started_.push_back(std::stoll(order->job.step_uuid));
      executor_of_[started_.back()] = slot.executor.id;
      report_demand();
    }
  }

  jobs::pool::slot_allocator allocator_{1};
  jobs::node_no bulk_member_;
  std::int64_t jobs::needs::*resource_;
  std::map<jobs::node_no, jobs::queue> queues_;
  std::map<std::int64_t, std::uint64_t> executor_of_;
  std::vector<std::int64_t> started_;
  std::int64_t step_amount_ = 0;
  engine::time_ms now_ = 0;
};

/// Workers with up to two slots, of which the first has a label. The steps wait at node 1.
class modeled_workers : public test::shared_capacity {
public:
  modeled_workers(std::int64_t slots, std::uint64_t node) : node_(node) {
    for (; slots > 0; slots -= 2)
      workers_.push_back({.type = "t",
                          .worker = std::to_string(slots),
                          .capacity = std::min<std::int64_t>(slots, 2),
                          .lease_ms = 600'000,
                          .take = 2,
                          .wait_ms = 5000});
    workers_.front().labels = {"gpu"};
  }

  void set_time(engine::time_ms now) override {
    for (auto& broker : brokers_)
      broker.advance(now, now);
    if (std::exchange(now_, now) == 0)
      for (std::size_t worker = 0; worker < workers_.size(); ++worker)
        poll(worker);
    deliver();
  }

  void submit(std::int64_t id, const engine::job_share& share, test::step_size size) override {
    engine::worker_order order{.type = "t", .since = now_, .share = share};
    order.job = {.step = ticket(id).step, .fence = 1};
    if (size == test::step_size::large)
      order.labels = {"gpu"};
    brokers_[0].carry_out({std::move(order)});
    deliver();
  }

  void finish(std::int64_t id) override {
    const auto worker = worker_of_.at(id);
    own().settle(workers_[worker], ticket(id), engine::report_status::succeeded,
                 engine::report_verdict::accepted);
    brokers_[0].confirm(ticket(id), engine::report_status::taken);
    // The worker's next request replaces the open one.
    for (const auto& [number, polling] : polls_)
      if (polling == worker)
        own().cancel(number);
    deliver();
  }

  std::vector<std::int64_t> take_started() override { return std::exchange(started_, {}); }

private:
  static jobs::job_ticket ticket(std::int64_t id) {
    return {engine::step_entity("w", id, 1, "a"), 1};
  }

  jobs::broker& own() { return brokers_.at(node_ - 1); }

  void poll(std::size_t worker) {
    REQUIRE(own().admit(workers_[worker]).has_value());
    polls_[++last_poll_] = worker;
    own().poll(last_poll_, workers_[worker]);
  }

  /// False if the broker had nothing to say.
  bool deliver_from(std::size_t index) {
    auto output = brokers_.at(index).take_output();
    for (auto& frame : output.frames)
      brokers_.at(1 - index).on_frame(index + 1, std::move(frame.second));
    for (const auto& answer : output.answers) {
      const auto worker = polls_.extract(answer.number).mapped();
      for (const auto& job : answer.jobs) {
        started_.push_back(job.step.instance_id);
        worker_of_[job.step.instance_id] = worker;
      }
      poll(worker);
    }
    return !output.frames.empty() || !output.answers.empty();
  }

  void deliver() {
    for (auto rounds = 0; deliver_from(0) || deliver_from(1); ++rounds)
      REQUIRE(rounds < 1000);
  }

  std::array<jobs::broker, 2> brokers_{jobs::broker{{.node = 1}}, jobs::broker{{.node = 2}}};
  std::uint64_t node_;
  std::vector<jobs::worker_demand> workers_;
  std::map<std::uint64_t, std::size_t> polls_;
  std::map<std::int64_t, std::size_t> worker_of_;
  std::vector<std::int64_t> started_;
  std::uint64_t last_poll_ = 0;
  engine::time_ms now_ = 0;
};

} // namespace

TEST_CASE("executors keep the bounds on waits, wherever the steps wait") {
  for (const jobs::node_no member : {1U, 2U}) {
    CAPTURE(member);
    test::check_share_bounds(
      [member](std::int64_t slots) {
        return std::make_unique<modeled_executors>(slots, member, &jobs::needs::memory_mb);
      },
      15);
  }
}

TEST_CASE("executors keep the bounds on waits for CPUs and GPUs") {
  for (const auto resource : {&jobs::needs::cpu_millis, &jobs::needs::gpus})
    test::check_share_bounds(
      [resource](std::int64_t slots) {
        return std::make_unique<modeled_executors>(slots, 2, resource);
      },
      3);
}

TEST_CASE("workers keep the bounds on waits, whichever node they are connected to") {
  for (const std::uint64_t node : {1U, 2U}) {
    CAPTURE(node);
    test::check_share_bounds(
      [node](std::int64_t slots) { return std::make_unique<modeled_workers>(slots, node); }, 15);
  }
}
