// A service that prints the runs and signal events of a project. After a restart, it continues
// where it stopped.
//
//   TUTTI_CLIENT_TOKEN=... example-follower PROJECT CURSOR_FILE CREDENTIAL_FILE HOST:PORT...
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <tutti/client/client.hpp>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>

namespace client = tutti::client;

/// With a database, store the cursor in the transaction that handles its batch.
void save_cursor(const std::string& file, const std::string& cursor) {
  std::ofstream out{file + ".new"};
  out.exceptions(std::ios::failbit | std::ios::badbit);
  out << cursor << std::endl;
  std::filesystem::rename(file + ".new", file);
}

client::subscriber::behavior_type follow(client::subscriber::pointer self,
                                         const client::handle& tutti, const std::string& project,
                                         const std::string& cursor_file) {
  const auto fail = [self](const caf::error& why) {
    std::cerr << client::describe(why) << '\n';
    self->quit();
  };
  client::subscribe request{.to = client::subscriber{self}, .project = project, .signals = true};
  std::ifstream{cursor_file} >> request.cursor;
  self->request(tutti, caf::infinite, std::move(request))
    .then([cursor_file](
            const client::subscribed& start) { save_cursor(cursor_file, start.cursor); },
          fail);
  return {
    [cursor_file](const client::run_changes& batch) {
      for (const auto& event : batch.signals)
        std::cout << "signal " << event.name << ' ' << event.number << std::endl;
      for (const auto& [run, status] : batch.changes)
        std::cout << "run " << run.workflow << '/' << run.instance << ' ' << status << std::endl;
      save_cursor(cursor_file, batch.cursor);
    },
    [fail](const client::ended& end) { fail(end.why); },
  };
}

int main(int argc, char** argv) {
  if (argc < 5) {
    std::cerr << "usage: example-follower PROJECT CURSOR_FILE CREDENTIAL_FILE HOST:PORT...\n";
    return 2;
  }
  // NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread so far
  const auto* token = std::getenv("TUTTI_CLIENT_TOKEN");
  caf::actor_system_config config;
  caf::actor_system system{config};
  const auto tutti = client::connect(system, {.nodes = {argv + 4, argv + argc},
                                              .credential_file = argv[3],
                                              .token = token ? token : ""});
  if (tutti)
    system.spawn(follow, *tutti, std::string{argv[1]}, std::string{argv[2]});
  else
    std::cerr << client::describe(tutti.error()) << '\n';
  // The actor system waits for the follower, which exits only after an error.
  return 1;
}
