#include "actors/shard/messages/fatal_exception.hpp"

#include <caf/all.hpp>
#include <caf/scheduler/test_coordinator.hpp>
#include <doctest/doctest.h>

#include <sys/wait.h>
#include <unistd.h>

#include <new>

TEST_CASE("an actor that the node needs ends the process if it runs out of memory") {
  const auto child = ::fork();
  if (child == 0) {
    caf::actor_system_config config;
    // ThreadSanitizer allows no new thread after a fork, and this scheduler starts none.
    config.set("scheduler.policy", caf::atom("testing"));
    caf::actor_system system{config};
    const auto actor = system.spawn([](caf::event_based_actor* self) -> caf::behavior {
      tutti::actors::exit_on_exception(*self, "test");
      return {[](int) { throw std::bad_alloc{}; }};
    });
    caf::anon_send(actor, 1);
    dynamic_cast<caf::scheduler::test_coordinator&>(system.scheduler()).run();
    std::_Exit(0);
  }
  auto status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK(WIFEXITED(status));
  CHECK(WEXITSTATUS(status) == EXIT_FAILURE);
}
