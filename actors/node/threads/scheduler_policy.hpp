#pragma once

#include <caf/logger.hpp>
#include <caf/policy/unprofiled.hpp>
#include <caf/resumable.hpp>
#include <caf/scheduler/abstract_coordinator.hpp>
#include <caf/scheduler/coordinator.hpp>
#include <caf/scheduler/worker.hpp>

#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>

namespace tutti::actors {

/// How CAF's workers share the actors that have mail: one queue, and sleep while it is empty. CAF's
/// work stealing polls while idle, and its work sharing wakes another thread for every actor.
///
/// Here a worker that readies the only waiting actor wakes nobody, since it takes that one next. So
/// keeper and entity talk on one thread. An actor must therefore never block on one that it has
/// just sent to.
class scheduler_policy : public caf::policy::unprofiled {
public:
  struct coordinator_data {
    explicit coordinator_data(caf::scheduler::abstract_coordinator* /*of*/) {}

    std::mutex lock;
    std::condition_variable filled;
    std::deque<caf::resumable*> queue;
  };

  struct worker_data {
    explicit worker_data(caf::scheduler::abstract_coordinator* /*of*/) {}

    std::thread::id thread; ///< guarded by the coordinator's lock
  };

  template <class Coordinator>
  void central_enqueue(Coordinator* self, caf::resumable* job) {
    push(self->data(), nullptr, job);
  }

  template <class Worker>
  void external_enqueue(Worker* self, caf::resumable* job) {
    push(self->parent()->data(), nullptr, job);
  }

  template <class Worker>
  void internal_enqueue(Worker* self, caf::resumable* job) {
    push(self->parent()->data(), &self->data(), job);
  }

  template <class Worker>
  caf::resumable* dequeue(Worker* self) {
    auto& shared = self->parent()->data();
    std::unique_lock guard{shared.lock};
    self->data().thread = std::this_thread::get_id();
    shared.filled.wait(guard, [&] { return !shared.queue.empty(); });
    auto* job = shared.queue.front();
    shared.queue.pop_front();
    return job;
  }

  template <class Worker, class Visitor>
  void foreach_resumable(Worker* /*self*/, Visitor /*visit*/) {}

  /// Called when all workers have ended. A visit may ready further actors.
  template <class Coordinator, class Visitor>
  void foreach_central_resumable(Coordinator* self, Visitor visit) {
    auto& shared = self->data();
    std::unique_lock guard{shared.lock};
    while (!shared.queue.empty()) {
      auto* job = shared.queue.front();
      shared.queue.pop_front();
      guard.unlock();
      visit(job);
      guard.lock();
    }
  }

private:
  /// An actor keeps its last worker as its context, so `by` need not be the calling thread.
  static void push(coordinator_data& shared, const worker_data* by, caf::resumable* job) {
    std::unique_lock guard{shared.lock};
    const auto takes_it_next = by != nullptr && by->thread == std::this_thread::get_id()
                               && shared.queue.empty();
    shared.queue.push_back(job);
    guard.unlock();
    if (!takes_it_next)
      shared.filled.notify_one();
  }
};

} // namespace tutti::actors

/// CAF's own loop looks up the id of each actor for its log, by a cast across classes and under a
/// lock. The actor does that again when it is resumed, if the thread has a logger: each spawn gives
/// it one.
template <>
inline void caf::scheduler::worker<tutti::actors::scheduler_policy>::run() {
  for (;;) {
    auto* job = policy_.dequeue(this);
    logger::set_current_actor_system(nullptr);
    const auto state = job->resume(this, max_throughput_);
    if (state == resumable::shutdown_execution_unit)
      return;
    if (state == resumable::resume_later)
      exec_later(job);
    else
      intrusive_ptr_release(job);
  }
}
