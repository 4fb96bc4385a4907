#include "actors/node/cluster_part.hpp"
#include "actors/node/log_sink.hpp"
#include "actors/node/service.hpp"
#include "actors/node/version.hpp"
#include "config/load/loader.hpp"
#include "runtime/base/log.hpp"

#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <iostream>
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

/// The first SIGTERM or SIGINT drains, the second one ends at once: what is committed is safe.
int serve(const config::node_options& options, const sigset_t& signals) {
  auto service = actors::service::start(options);
  if (!service)
    return fail(cannot_start, service.error());
  auto& node = (*service)->nucleus();
  if (node.cluster()) {
    // Alone it may have to wait for others, and others for it: it serves as soon as it can, and
    // /readyz says since when.
    const auto serves = node.wait_until_serving(std::chrono::seconds{5});
    if (auto ok = node.cluster()->confirm_membership(std::chrono::seconds{serves ? 5 : 0}); !ok) {
      // The signal comes when the folder has recorded the removal.
      auto signal = 0;
      ::sigwait(&signals, &signal);
      return fail(cannot_start, ok.error());
    }
    if (!serves)
      log::warning("waiting-for-nodes",
                   {{"why", "some shards have no leader that this node knows of"}});
  } else if (!node.wait_until_serving(std::chrono::seconds{60}))
    return fail(cannot_start, {ec::unavailable, "the shards of " + options.data
                                                  + " cannot be read; see the log lines above"});
  // It may have been told to end meanwhile, as a node that is no member any more.
  sigset_t asked;
  ::sigpending(&asked);
  if (::sigismember(&asked, SIGTERM) == 0)
    std::cout << "ready http=" << (*service)->address()
              << " data=" << std::filesystem::absolute(options.data).string() << std::endl;
  log::info("ready", {{"http", (*service)->address()}, {"data", options.data}});
  auto number = 0;
  ::sigwait(&signals, &number);
  log::info("draining", {{"signal", std::to_string(number)}});
  std::thread{[signals] {
    auto second = 0;
    ::sigwait(&signals, &second);
    ::_exit(128 + second);
  }}.detach();
  (*service)->drain();
  service->reset();
  log::info("stopped");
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

int run(int argc, char** argv) {
  // What the server writes holds params and keys.
  const auto inherited_umask = ::umask(077);
  const auto inherited_open_files = raise_open_file_limit();
  auto loaded = config::load_node_options(argc, argv);
  if (!loaded)
    return fail(bad_options, loaded.error());
  switch (loaded->what) {
    case config::outcome::help:
      std::cout << config::node_manual();
      return 0;
    case config::outcome::version:
      std::cout << "tuttid " << actors::program_version << "\n";
      return 0;
    case config::outcome::print_config:
      std::cout << config::node_config_file(loaded->options);
      return 0;
    case config::outcome::run:
      break;
  }
  auto& options = loaded->options;
  options.job_umask = inherited_umask;
  options.job_open_files = inherited_open_files;
#ifdef TUTTI_PROTOCOL_MAX
  options.protocol_max = TUTTI_PROTOCOL_MAX;
#endif
  if (auto ok = actors::start_log(options.log_level, options.log_file); !ok)
    return fail(cannot_start, ok.error());
  // Whoever reads the log may end first.
  ::signal(SIGPIPE, SIG_IGN);
  // Before there are threads: all of them inherit the mask, so only `sigwait` sees these.
  sigset_t signals;
  ::sigemptyset(&signals);
  ::sigaddset(&signals, SIGTERM);
  ::sigaddset(&signals, SIGINT);
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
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
