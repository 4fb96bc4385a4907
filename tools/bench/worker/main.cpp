// A worker of the step type `bench` that does nothing, for workers.py.
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <tutti/client/client.hpp>

#include <iostream>

namespace client = tutti::client;

int main(int argc, char** argv) {
  if (argc != 4) {
    std::cerr << "usage: tutti-bench-worker HOST:PORT CREDENTIAL_FILE TOKEN\n";
    return 2;
  }
  caf::actor_system_config config;
  // The default scheduler polls while it is idle, and so takes processors from the node.
  config.set("scheduler.policy", caf::atom("sharing")).set("scheduler.max-threads", 1);
  caf::actor_system system{config};
  const auto tutti = client::connect(system, {{argv[1]}, argv[2], argv[3]});
  if (!tutti) {
    std::cerr << client::describe(tutti.error()) << '\n';
    return 1;
  }
  const auto worker = system.spawn([]() -> client::worker::behavior_type {
    return {[](const client::job&) { return client::job_result{}; }, [](const client::stop_job&) {},
            [](const client::ended& x) { std::cerr << client::describe(x.why) << '\n'; }};
  });
  caf::anon_send(*tutti, client::register_worker{worker, "bench", 1000});
}
