// No actor with mail is left waiting beside a worker that sleeps for good.

#include "actors/node/threads/scheduler_policy.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/scheduler/coordinator.hpp>
#include <caf/send.hpp>
#include <doctest/doctest.h>

#include <chrono>
#include <future>

namespace {

struct two_workers : caf::actor_system_config {
  two_workers() {
    load<caf::scheduler::coordinator<tutti::actors::scheduler_policy>>();
    set("scheduler.max-threads", 2);
  }
};

template <class Function>
caf::actor spawn_once(caf::actor_system& system, const Function& on_mail) {
  return system.spawn<caf::lazy_init>([on_mail](caf::event_based_actor* self) -> caf::behavior {
    return {[self, on_mail](int) {
      on_mail(self);
      self->quit();
    }};
  });
}

bool is_kept(std::promise<void>& what) {
  return what.get_future().wait_for(std::chrono::seconds{20}) == std::future_status::ready;
}

} // namespace

TEST_CASE("a second actor that a busy worker readies wakes another worker") {
  std::promise<void> heard;
  auto was_heard_meanwhile = false;
  {
    two_workers config;
    caf::actor_system system{config};
    const auto first = spawn_once(system, [](auto*) {});
    const auto second = spawn_once(system, [&](auto*) { heard.set_value(); });
    const auto busy = spawn_once(system, [&, first, second](caf::event_based_actor* self) {
      self->send(first, 0);
      self->send(second, 0);
      was_heard_meanwhile = is_kept(heard);
    });
    caf::anon_send(busy, 0);
  }
  CHECK(was_heard_meanwhile);
}

TEST_CASE("a chain of readied actors goes before one that waits, up to a limit") {
  constexpr auto depth_max = tutti::actors::scheduler_policy::depth_max;
  auto turns = 0;
  auto turns_before_waiting = 0;
  {
    two_workers config;
    config.set("scheduler.max-threads", 1);
    caf::actor_system system{config};
    auto chain = spawn_once(system, [](auto*) {});
    for (auto i = 0; i < 2 * depth_max; ++i)
      chain = spawn_once(system, [&, next = chain](caf::event_based_actor* self) {
        ++turns;
        self->send(next, 0);
      });
    const auto waiting = spawn_once(system, [&](auto*) { turns_before_waiting = turns; });
    const auto first = spawn_once(system, [waiting, chain](caf::event_based_actor* self) {
      caf::anon_send(waiting, 0);
      self->send(chain, 0);
    });
    caf::anon_send(first, 0);
  }
  CHECK(turns_before_waiting == depth_max);
}

TEST_CASE("mail that another thread sends by way of a worker wakes a worker") {
  std::promise<caf::execution_unit*> worker;
  std::promise<void> heard;
  two_workers config;
  caf::actor_system system{config};
  caf::anon_send(spawn_once(system, [&](auto* self) { worker.set_value(self->context()); }), 0);
  auto* const context = worker.get_future().get();
  system.await_all_actors_done();
  const auto receiver = spawn_once(system, [&](auto*) { heard.set_value(); });
  receiver->enqueue(nullptr, caf::make_message_id(), caf::make_message(0), context);
  CHECK(is_kept(heard));
}
