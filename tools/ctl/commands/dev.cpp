#include "actors/transport/peer/durable_file.hpp"
#include "config/options/values.hpp"
#include "runtime/model/environments/names.hpp"
#include "tools/ctl/actions/web_pages.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/dev/dev_project.hpp"
#include "tools/ctl/dev/dev_push.hpp"
#include "tools/ctl/dev/in_place.hpp"
#include "tools/ctl/dev/local_server.hpp"
#include "tools/ctl/dev/push_loop.hpp"
#include "tools/ctl/project/directory_scan.hpp"
#include "tools/ctl/project/enclosing_project.hpp"

#include <fcntl.h>
#include <sys/stat.h>

// `tutti dev`: a local server for one directory. The command locks the directory's state, starts
// `tuttid` on loopback with the project's Python environment, records the address for other
// commands in that directory, and then runs `push_loop` until it is interrupted. Each push is this
// same command in a child process, selected by an environment variable, so that user code that
// hangs or crashes cannot end the server.
namespace tutti::ctl {

namespace {

/// Without `--port`: that of the last start, so that open pages keep working, or the next free one.
result<std::uint16_t> choose_dev_port(const invocation& call, const dev_directory& directory) {
  constexpr config::bounds ports{0, 65'535};
  if (call.given.has("port")) {
    const auto port = config::read_integer(call.given.text("port"), ports);
    if (!port)
      return bad_request("--port: " + port.error().message);
    return *port == 0 ? std::uint16_t{0} : free_port(static_cast<std::uint16_t>(*port));
  }
  const auto url = text_of(read_dev_file(directory.server_file()), "url");
  const auto last = config::read_integer(url.substr(url.rfind(':') + 1), ports);
  const auto first = last ? *last : 8080;
  for (auto port = first; port < first + 100; ++port)
    if (auto found = free_port(static_cast<std::uint16_t>(port))) {
      if (port != first)
        call.err() << "tutti: port " << first << " is in use\n";
      return found;
    }
  return std::uint16_t{0};
}

status start_dev_node(const invocation& call, const dev_directory& directory, std::uint16_t port,
                      const dev_python& python, embedded_node& node) {
  TUTTI_TRY(start_local_server(
    call, {.python = python, .data_directory = directory.data(), .port = port}, node));
  invocation local{call.around, call.given, node.url(), true, call.user, false, false, call.how};
  local.environment = call.environment;
  // The push reports it if the environment cannot be opened.
  const auto environment = open_dev_environment(local, directory.root);
  local.environment = environment ? *environment : "";
  const auto home_page = local.environment.empty() ? node.url() : web_url(local, {});
  const boost::json::object server{{"url", node.url()},
                                   {"web_url", home_page},
                                   {"directory", directory.root.string()},
                                   {"in_place", in_place_directory(call)},
                                   {"data", node.data_folder()},
                                   {"python", python.interpreter},
                                   {"sdk", python.sdk}};
  TUTTI_TRY(actors::write_durable_file(directory.server_file(), compact(server)));
  if (call.json && call.form_named)
    call.out() << compact(server) << "\n";
  else
    call.out() << printable(
      "Web UI    " + home_page + "\nPython    " + python.interpreter + "\nData      "
      + node.data_folder() + "\nWatching  " + directory.root.string()
      + (in_place_directory(call).empty() ? "" : ", in place") + "; press Ctrl-C to stop\n");
  call.out().flush();
  if (call.server_named && call.server != node.url())
    call.err() << "tutti: warning: other commands keep using " << one_line(call.server)
               << ", which you have selected. To use this server: export TUTTI_SERVER="
               << node.url() << "\n";
  return unit{};
}

status remove_dev_state(const std::filesystem::path& path) {
  if (std::error_code failure; std::filesystem::remove_all(path, failure), failure)
    return error{ec::io, "cannot remove " + path.string() + ": " + failure.message()};
  return unit{};
}

/// Lets pushes leave interpreters that have imported the user's libraries. Those have their sockets
/// in `directory`, and exit when the result is closed. Without it, each push imports everything.
worker::unique_fd allow_warm_pushes(const std::filesystem::path& directory) {
  const auto fifo = directory / "alive";
  const auto is_created = remove_dev_state(directory) && ::mkdir(directory.c_str(), 0700) == 0
                          && ::mkfifo(fifo.c_str(), 0600) == 0;
  worker::unique_fd writer{is_created ? ::open(fifo.c_str(), O_RDWR | O_CLOEXEC) : -1};
  export_variable("TUTTI_EXPORT_PARENTS", writer ? directory : "");
  return writer;
}

/// Ends the program when the user interrupts it, and otherwise returns only an error.
error serve_directory(invocation call, const dev_directory& directory) {
  TUTTI_TRY(choose_in_place(call, directory.root / "file", directory.root));
  const auto lock = TUTTI_TRY(directory.lock());
  const auto port = TUTTI_TRY(choose_dev_port(call, directory));
  // A command that selects the last address must not be sent to the next one.
  TUTTI_TRY(remove_dev_state(directory.server_file()));
  TUTTI_TRY(remove_dev_state(directory.notices_file()));
  const auto listener = TUTTI_TRY(directory.listen());
  if (call.given.has("reset"))
    TUTTI_TRY(remove_dev_state(directory.data()));
  if (!is_folder(directory.data()))
    TUTTI_TRY(remove_dev_state(directory.push_file()));
  const auto python = TUTTI_TRY(prepare_dev_python(call, directory.root, directory.root));
  const auto reads = in_place_directory(call).empty() ? "" : directory.state / "reads";
  TUTTI_TRY(remove_dev_state(directory.state / "reads"));
  export_variable("TUTTI_EXPORT_READS", reads);
  file_watch files{directory.root, python.interpreter, reads};
  TUTTI_TRY(files.scan());
  embedded_node node;
  call.around.interrupts.set([&] { node.stop(); });
  auto ok = start_dev_node(call, directory, port, python, node);
  call.server = node.url();
  const auto warm_pushes = allow_warm_pushes(directory.state / "parents");
  push_loop loop{call, directory, std::move(files), listener.get()};
  call.around.interrupts.add([&] { loop.stop(); });
  while (ok && node.is_running())
    ok = loop.step();
  call.around.interrupts.clear();
  loop.stop();
  return ok
           ? error{ec::internal, "the server has exited; see " + node.data_folder() + "/tuttid.log"}
           : ok.error();
}

exit_code handle_dev(const invocation& call) {
  if (const auto root = call.around.variables(dev_push_variable)) {
    const auto ok = push_dev_directory(call, {call.around.variables, *root});
    return ok ? exit_code::ok : report(call, ok.error());
  }
  if (call.given.has("server") || call.given.has("context"))
    return report_usage(call, "this command starts its own server; omit --server and --context");
  std::error_code failure;
  auto root = std::filesystem::current_path(failure);
  if (failure)
    return report_usage(call, "cannot read the current directory: " + failure.message());
  // Its files must not be pushed without the rules of a project file that has errors.
  if (const auto project = project_around("./file"); project && *project)
    root = (*project)->directory;
  else if (!project && !is_project_directory(root))
    return report(call, project.error());
  if (!call.environment.empty() && !model::is_production_alias(call.environment)
      && !is_project_directory(root))
    return report_usage(call, "--env and TUTTI_ENV require the project file tutti.yaml");
  const auto why = serve_directory(call, {call.around.variables, root});
  return why.code == ec::bad_request ? report_usage(call, why.message) : report(call, why);
}

} // namespace

command dev_command() {
  return {
    .name = "dev",
    .summary = "start a local server for this directory, and push each change",
    .flags = {{"port", 0, "N", "port of the web UI and the API; 0 selects a free one"},
              {"in-place", 0, "", "run steps in this directory, even if in_place is false"},
              {"no-in-place", 0, "", "run steps in a copy, as a shared server does"},
              {"reset", 0, "", "first delete the runs and other data of earlier starts"}},
    .help
    = "  Other commands in the directory use this server, unless --server, TUTTI_SERVER or a\n"
      "  context selects another. Steps run in the active Python environment, or else in .venv.\n"
      "  The default port is that of the last start, at first 8080, or the next free one.\n"
      "  A project that declares environments is deployed to your personal one, or to --env.\n"
      "  Steps run in this directory, as python FILE would. They get your variables and those of\n"
      "  .env, their files stay in the directory, and no package is installed.\n",
    .examples = "  tutti dev\n"
                "  tutti dev --port 9000 --reset\n",
    .run = handle_dev,
  };
}

} // namespace tutti::ctl
