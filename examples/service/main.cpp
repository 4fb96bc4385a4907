// A service that pushes a workflow, does its step as a worker, and follows a run to its end.
//
//   TUTTI_CLIENT_TOKEN=... example-service CREDENTIAL_FILE HOST:PORT...
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <tutti/client/client.hpp>

#include <cstdlib>
#include <iostream>

namespace client = tutti::client;

constexpr auto definition = R"(
tutti: 2
workflow:
  id: billing.invoice
  owner: billing
  params: {customer: nobody}
  jobs:
    - job: {id: lookup, type: worker, sub_type: enrich}
)";

client::worker::behavior_type enrich() {
  return {
    [](const client::job& job) {
      const auto& customer = std::get<std::string>(job.params.at("customer"));
      return client::job_result{.outputs = {{"address", customer + "@example.org"}}};
    },
    [](const client::stop_job&) {}, // Each job is answered at once, so none is left to stop.
    [](const client::ended& x) { std::cerr << client::describe(x.why) << '\n'; },
  };
}

/// The client answers each request, so it needs no timeout.
template <class Answer, class Request>
Answer ask(caf::scoped_actor& self, const client::handle& tutti, Request request) {
  Answer answer;
  self->request(tutti, caf::infinite, std::move(request))
    .receive([&](const Answer& x) { answer = x; },
             [](const caf::error& why) { throw std::runtime_error{client::describe(why)}; });
  return answer;
}

bool write_invoice(caf::scoped_actor& self, const client::handle& tutti) {
  ask<client::pushed>(self, tutti, client::push{definition});
  const client::register_worker offer{self->spawn(enrich), "enrich", /*capacity=*/20};
  const auto worker = ask<client::registered>(self, tutti, offer);
  // However often this program runs, the request id makes one run.
  const client::start order{"billing.invoice", {{"customer", "ana"}}, /*request_id=*/"invoice-17"};
  const auto run = ask<client::started>(self, tutti, order).run;
  const auto end = ask<client::run_info>(self, tutti,
                                         client::read_run{run, std::chrono::minutes{1}});
  ask<client::accepted>(self, tutti, client::cancel{worker.id});
  std::cout << run.workflow << '/' << run.instance << ' ' << end.status << '\n';
  return end.status == "SUCCEEDED";
}

int main(int argc, char** argv) {
  if (argc < 3) {
    std::cerr << "usage: example-service CREDENTIAL_FILE HOST:PORT...\n";
    return 2;
  }
  // NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread so far
  const auto* token = std::getenv("TUTTI_CLIENT_TOKEN");
  caf::actor_system_config config;
  caf::actor_system system{config};
  const auto tutti = client::connect(system, {.nodes = {argv + 2, argv + argc},
                                              .credential_file = argv[1],
                                              .token = token ? token : ""});
  if (!tutti) {
    std::cerr << client::describe(tutti.error()) << '\n';
    return 1;
  }
  caf::scoped_actor self{system};
  auto succeeded = false;
  try {
    succeeded = write_invoice(self, *tutti);
  } catch (const std::runtime_error& why) {
    std::cerr << why.what() << '\n';
  }
  self->send_exit(*tutti, caf::exit_reason::user_shutdown);
  return succeeded ? 0 : 1;
}
