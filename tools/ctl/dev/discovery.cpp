#include "tools/ctl/dev/discovery.hpp"

#include "runtime/model/environments/names.hpp"
#include "tools/ctl/dev/dev_python.hpp"
#include "tools/ctl/dev/in_place.hpp"
#include "tools/ctl/dev/push_state.hpp"

#include <poll.h>

#include <thread>

// Lets any command find a `tutti dev` that runs for the current directory or one above it. The
// command connects to that directory's socket and waits for the reply, which comes once all saved
// files are pushed. It then takes that server, its environment and its interpreter. A command right
// after a save thus never sees old code. A server that the user has named takes precedence.
namespace tutti::ctl {

namespace {

/// These select or start a server themselves, or need none. A push must not wait for itself.
bool ignores_dev_server(const invocation& call) {
  constexpr std::string_view commands = " dev demo init login logout context completion ";
  const auto name = call.command_name.substr(0, call.command_name.find(' '));
  return commands.find(" " + name + " ") != std::string_view::npos || call.given.has("data")
         || call.around.variables(dev_push_variable);
}

status await_dev_push(const invocation& call, int connection) {
  constexpr int silent_ms = 3000;
  constexpr int timeout_ms = 300'000;
  pollfd response{connection, POLLIN, 0};
  if (::poll(&response, 1, silent_ms) == 0) {
    call.err() << "tutti: waiting for 'tutti dev' to push the directory\n";
    if (::poll(&response, 1, timeout_ms) == 0)
      return error{ec::timeout, "'tutti dev' has not pushed the directory in five minutes. Check "
                                "that it is not suspended, and that no file blocks when imported"};
  }
  if (char byte = 0; ::read(connection, &byte, 1) != 1)
    return error{ec::unavailable, "'tutti dev' has stopped"};
  return unit{};
}

bool starts_runs(const invocation& call) {
  const auto& args = call.given;
  if (call.command_name.starts_with("backfill"))
    return !args.has("list") && !args.has("show") && !args.has("stop");
  return call.command_name == "run" || call.command_name == "restart";
}

/// A command that starts runs must not pass off an earlier version as the saved code.
status check_saved_code(invocation& call, const push_state& push) {
  const auto& name = call.command_name;
  if (push.errors.empty() || call.given.words.empty() || call.environment != push.environment
      || !starts_runs(call))
    return unit{};
  const auto& word = call.given.words.front();
  if (name == "run" && names_file(word))
    return unit{};
  const std::string id{model::plain_name(word.substr(0, word.find('/')))};
  const auto file = push.failed_file_of(id);
  if (!push.workflows.contains(id))
    call.err() << "tutti: warning: 'tutti dev' could not push " << push.failed_files()
               << "; for the errors: tutti status\n";
  if (file.empty())
    return unit{};
  const auto cause = "'tutti dev' could not push " + (file == "." ? "the directory" : file);
  if (!call.given.has("version")) {
    call.err() << printable(push.errors.at(file).as_string());
    return error{ec::unprocessable,
                 "nothing was started, because " + cause
                   + (name.starts_with("backfill")
                        ? ". Fix the error"
                        : ". Fix the error, or add --version latest to run the last "
                          "version that was pushed")};
  }
  call.push_warning = "this is an earlier version of " + id + ", not the saved code: " + cause;
  call.err() << "tutti: warning: " << one_line(call.push_warning) << "\n";
  return unit{};
}

/// Whether a temporary server can do all that the command asks for, and the user has selected none.
bool can_use_temporary_server(const invocation& call) {
  return call.command_name == "run" && names_file(call.given.words.front()) && !call.server_named
         && call.environment.empty() && !call.given.has("detach") && !call.given.has("at")
         && !call.given.has("only") && !call.given.has("version");
}

status join_dev_server(invocation& call, const dev_directory& directory, int connection) {
  TUTTI_TRY(await_dev_push(call, connection));
  const auto server = read_dev_file(directory.server_file());
  const auto push = push_state::read(directory);
  call.server = text_of(server, "url");
  call.server_named = true;
  call.is_dev_server = true;
  export_variable(in_place_variable, text_of(server, "in_place"));
  if (call.environment.empty())
    call.environment = push.environment;
  else if (call.command_name == "push" && model::is_production_alias(call.environment))
    call.environment.clear(); // The server would create an environment of that name.
  if (!call.given.has("env") && call.environment == push.environment)
    call.how.implied_prefix = model::environment_prefix(call.environment);
  use_dev_python(call.around, {text_of(server, "python"), text_of(server, "sdk")});
  if (push.errors.empty() && call.command_name == "push" && call.given.has("dry-run")
      && call.environment == push.environment)
    call.err() << "tutti: 'tutti dev' has already pushed the saved files, and its output shows "
                  "what changed. To compare with another server, add --server or --context\n";
  return check_saved_code(call, push);
}

status join_nearest_dev_server(invocation& call) {
  std::error_code unknown;
  for (auto root = std::filesystem::current_path(unknown); root.has_relative_path();
       root = root.parent_path()) {
    const dev_directory directory{call.around.variables, root};
    if (directory.state.empty()
        || (call.server_named
            && call.server != text_of(read_dev_file(directory.server_file()), "url")))
      continue;
    const auto connection = directory.connect();
    if (!connection)
      continue;
    // A rehearsal with a copy does not have to stop the server that runs in place.
    call.has_own_node = call.given.has("no-in-place") && can_use_temporary_server(call)
                        && !text_of(read_dev_file(directory.server_file()), "in_place").empty();
    return call.has_own_node ? unit{} : join_dev_server(call, directory, connection.get());
  }
  // The default address may be that of another directory, in which the steps would then run.
  if (!starts_runs(call))
    return unit{};
  dev_directory other{call.around.variables, {}};
  other.state = dev_state_at_url(call.around.variables, call.server);
  if (other.state.empty())
    return unit{};
  call.has_own_node = can_use_temporary_server(call);
  return call.has_own_node ? unit{} : check_saved_code(call, push_state::read(other));
}

} // namespace

status use_dev_server(invocation& call) {
  if (ignores_dev_server(call))
    return unit{};
  TUTTI_TRY(join_nearest_dev_server(call));
  // In a script, `tutti run ID` can overtake `tutti dev &`. It waits only if it would else fail.
  if (call.server_named || call.command_name != "run" || names_file(call.given.words.front())
      || call.link().answers())
    return unit{};
  for (auto attempt = 0; attempt < 10 && !call.is_dev_server; ++attempt) {
    std::this_thread::sleep_for(std::chrono::milliseconds{100});
    TUTTI_TRY(join_nearest_dev_server(call));
  }
  return unit{};
}

} // namespace tutti::ctl
