#include "actors/admin/service.hpp"
#include "actors/api/system/openapi.hpp"
#include "actors/node/blobs/blob_part.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/data_folder.hpp"
#include "actors/node/executors/executor_directory.hpp"
#include "actors/node/executors/executor_node.hpp"
#include "actors/node/log_sink.hpp"
#include "actors/node/settings/settings_part.hpp"
#include "actors/api/version.hpp"
#include "actors/transport/sockets/readiness.hpp"
#include "config/load/loader.hpp"
#include "config/options/nearest.hpp"
#include "runtime/base/log.hpp"

#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <iostream>
#include <memory>
#include <optional>
#include <thread>

namespace {

using namespace tutti;

constexpr auto bad_options = 2;
constexpr auto cannot_start = 1;

int fail(int code, const error& why) {
  std::cerr << "tuttid: " << why.message << "\n";
  for (auto& line : why.details)
    std::cerr << "  " << line << "\n";
  return code;
}

/// What the main thread shares with the one that waits for signals.
struct stop_request {
  std::atomic<bool> listening{false};
  std::atomic<int> signal{0};
};

/// Waits for SIGTERM or SIGINT. SIGHUP only reopens the log.
int await_stop(const sigset_t& signals, const std::string& log_file, siginfo_t& sender) {
  while (true) {
    const auto number = ::sigwaitinfo(&signals, &sender);
    if (number == SIGHUP)
      actors::reopen_log(log_file);
    else if (number > 0)
      return number;
  }
}

/// The first SIGTERM or SIGINT drains, the second one ends at once: what is committed is safe.
/// Until the API listens there is nothing to drain, and joining or recovery may take long.
void watch_signals(const sigset_t& signals, const std::shared_ptr<stop_request>& stop,
                   const std::string& log_file) {
  siginfo_t sender{};
  const auto number = await_stop(signals, log_file, sender);
  // A node that was removed signals itself, and `serve` has to say why it ends.
  if (!stop->listening && sender.si_pid != ::getpid()) {
    log::info("stopped", {{"signal", std::to_string(number)}});
    ::_exit(0);
  }
  stop->signal = number;
  stop->signal.notify_one();
  ::_exit(128 + await_stop(signals, log_file, sender));
}

/// False if the time is up before the node serves or is told to stop. On a full disk it serves
/// reads.
bool serves_or_stops(const actors::node& node, const stop_request& stop,
                     std::chrono::seconds patience) {
  const auto until = std::chrono::steady_clock::now() + patience;
  while (stop.signal == 0 && !node.waits_for_space()
         && !node.wait_until_serving(std::chrono::milliseconds{20}))
    if (std::chrono::steady_clock::now() > until)
      return false;
  return true;
}

/// A member that starts without a majority learns the cluster settings later.
bool must_restart(actors::settings_part& settings, const stop_request& stop,
                  std::chrono::steady_clock::time_point deadline) {
  while (stop.signal == 0 && std::chrono::steady_clock::now() < deadline
         && settings.phase() == actors::settings_phase::unconfirmed)
    settings.await_phase(std::chrono::milliseconds{100});
  return stop.signal == 0 && settings.phase() == actors::settings_phase::needs_restart;
}

void announce_ready(actors::service& service, const std::string& data) {
  log::info("ready", {{"http", service.address()},
                      {"data", data},
                      {"node", std::to_string(service.nucleus().id())}});
  std::cout << "ready http=" << service.address()
            << " data=" << std::filesystem::absolute(data).string() << std::endl;
  if (auto told = net::tell_readiness(); !told)
    log::warning("readiness-not-told", {{"why", told.error().message}});
}

/// Only the start shows whether the cluster has the setting that a member's option depends on.
int exit_code_of_start(const config::node_options& options, const error& failure) {
  return failure.code == ec::bad_request && !config::validate(options) ? bad_options : cannot_start;
}

/// Returns the exit code, or nothing if the node has to start again with other cluster settings.
std::optional<int> serve_once(config::node_options& options,
                              const std::shared_ptr<stop_request>& stop, bool& is_announced) {
  using clock = std::chrono::steady_clock;
  auto service = actors::service::start(options);
  if (!service)
    return fail(exit_code_of_start(options, service.error()), service.error());
  stop->listening = true;
  auto& node = (*service)->nucleus();
  if (node.cluster()) {
    // Alone it may have to wait for others, and others for it: it serves as soon as it can, and
    // /readyz says since when.
    const auto serves = serves_or_stops(node, *stop, std::chrono::seconds{5});
    const std::chrono::seconds patience{serves && stop->signal == 0 ? 5 : 0};
    if (auto ok = node.cluster()->confirm_membership(patience); !ok) {
      // The signal comes when the folder has recorded the removal.
      stop->signal.wait(0);
      return fail(cannot_start, ok.error());
    }
    if (!serves)
      log::warning("waiting-for-nodes",
                   {{"why", "some shards have no leader that this node knows of"}});
  } else if (!serves_or_stops(node, *stop, std::chrono::seconds{60}))
    return fail(cannot_start, {ec::unavailable, "the shards of " + options.data
                                                  + " cannot be read; see the log lines above"});
  const auto is_outdated = must_restart(node.settings(), *stop,
                                        clock::now() + std::chrono::seconds{node.serving() ? 5 : 0});
  // It may have been told to end meanwhile, as a node that is no member any more.
  if (stop->signal == 0 && !is_outdated && !std::exchange(is_announced, true))
    announce_ready(**service, options.data);
  if (must_restart(node.settings(), *stop, clock::time_point::max())) {
    log::info("restarting", {{"why", "cluster settings have changed while this node was down"}});
    options.http.port = config::read_endpoint((*service)->address())->port;
    (*service)->drain();
    return std::nullopt;
  }
  stop->signal.wait(0);
  log::info("draining", {{"signal", std::to_string(stop->signal)}});
  (*service)->drain();
  service->reset();
  log::info("stopped");
  return 0;
}

int serve(config::node_options options, const sigset_t& signals) {
  const auto stop = std::make_shared<stop_request>();
  std::thread{watch_signals, signals, stop, options.log_file}.detach();
  for (auto is_announced = false;;)
    if (const auto code = serve_once(options, stop, is_announced))
      return *code;
}

int create_cluster(const config::node_options& options) {
  auto ok = actors::prepare_data_folder(options.data);
  if (ok)
    ok = actors::check_default_blobs(options, true);
  if (ok)
    ok = actors::init_cluster(options, std::time(nullptr));
  if (!ok)
    return fail(cannot_start, ok.error());
  std::cout << "created the cluster '" << options.cluster_name << "' in " << options.data << "\n";
  return 0;
}

/// Raises the soft limit of descriptors to the hard one. Returns the old one, or 0 if unchanged.
std::int64_t raise_open_file_limit() {
  rlimit before{};
  if (::getrlimit(RLIMIT_NOFILE, &before) != 0)
    return 0;
  const rlimit raised{before.rlim_max, before.rlim_max};
  return ::setrlimit(RLIMIT_NOFILE, &raised) == 0 ? static_cast<std::int64_t>(before.rlim_cur) : 0;
}

/// Not an error, because Kubernetes and the clients have variables with the same prefix.
void warn_of_misspelled_variables() {
  constexpr std::string_view prefix = "TUTTI_";
  std::vector<std::string> known;
  for (const auto& option : config::names_of(config::node_table()))
    known.push_back(config::variable_name(option.name).substr(prefix.size()));
  for (auto** entry = ::environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    if (!text.starts_with(prefix))
      continue;
    const std::string variable{text.substr(0, text.find('='))};
    const auto name = variable.substr(prefix.size());
    // TUTTI_ENV, for example, only starts like an option.
    if (const auto meant = config::nearest(name, known);
        !meant.empty() && meant != name && meant.size() <= name.size() + 2)
      log::warning("unknown-option-ignored",
                   {{"variable", variable}, {"similar", std::string{prefix} + meant}});
  }
}

int run(int argc, char** argv) {
  // What the server writes holds params and keys.
  const auto inherited_umask = ::umask(077);
  const auto inherited_open_files = raise_open_file_limit();
  auto loaded = config::load_node_options(argc, argv);
  config::hide_token(argc, argv);
  if (!loaded)
    return fail(bad_options, loaded.error());
  switch (loaded->what) {
    case config::outcome::help:
      std::cout << config::node_manual();
      return 0;
    case config::outcome::version:
      std::cout << "tuttid " << actors::program_version << "\n";
      return 0;
    case config::outcome::check_ready: {
      const auto ready = actors::check_executor_ready(loaded->options.data);
      return ready ? 0 : fail(cannot_start, ready.error());
    }
    case config::outcome::print_config:
      std::cout << config::node_config_file(loaded->options);
      return 0;
    case config::outcome::print_openapi:
      std::cout << http::openapi_descriptions() << "\n";
      return 0;
    case config::outcome::run:
      break;
  }
  auto& options = loaded->options;
  options.job_umask = inherited_umask;
  options.job_open_files = inherited_open_files;
#ifdef TUTTI_PREVIOUS_PROTOCOL
  options.protocol_max = cluster::spoken.min;
#endif
  if (auto ok = actors::start_log(options.log_level, options.log_file); !ok)
    return fail(cannot_start, ok.error());
  warn_of_misspelled_variables();
  if (options.init_cluster)
    return create_cluster(options);
  // Whoever reads the log may end first.
  ::signal(SIGPIPE, SIG_IGN);
  // Before there are threads: all of them inherit the mask, so only `sigwait` sees these.
  sigset_t signals;
  ::sigemptyset(&signals);
  ::sigaddset(&signals, SIGTERM);
  ::sigaddset(&signals, SIGINT);
  ::sigaddset(&signals, SIGHUP);
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  if (options.is_executor()) {
    const auto stopped = actors::run_executor_node(options, signals);
    return stopped ? 0 : fail(cannot_start, stopped.error());
  }
  return serve(options, signals);
}

} // namespace

int main(int argc, char** argv) {
  try {
    return run(argc, argv);
  } catch (const std::exception& what) {
    return fail(cannot_start, {ec::internal, what.what()});
  }
}
