#include "actors/node/executors/executor_node.hpp"

#include "actors/api/version.hpp"
#include "actors/node/executors/executor_process.hpp"
#include "actors/node/log_sink.hpp"
#include "actors/transport/peer/join.hpp"
#include "runtime/base/list_text.hpp"
#include "runtime/base/log.hpp"

#include <unistd.h>

#include <algorithm>

// The main thread of `tuttid` as an executor or inside a step's pod: a process that only runs jobs,
// and has no store. It exchanges its token for a certificate, trying the members in turn for as
// long as none is available, connects, and then waits for signals. The first stop signal drains, so
// running jobs can finish, and a second one exits at once.
namespace tutti::actors {

namespace {

/// Returns true if SIGTERM or SIGINT came within the time.
bool is_stopped_within(const sigset_t& signals, std::chrono::milliseconds time) {
  const timespec timeout{time.count() / 1000, time.count() % 1000 * 1'000'000};
  const auto number = ::sigtimedwait(&signals, nullptr, &timeout);
  return number == SIGTERM || number == SIGINT;
}

result<link::join_token> executor_token_of(const config::node_options& options) {
  const auto text = TUTTI_TRY(config::token_of(options));
  if (auto token = link::parse_token(text))
    return token;
  return bad_request("the token is not one that 'tutti executor token' prints");
}

/// Exchanges the token for a certificate, waiting for as long as no member is available. Nothing if
/// the process is stopped meanwhile.
result<std::optional<link::node_identity>> join_as_executor(const config::node_options& options,
                                                            const std::optional<pod_context>& pod,
                                                            const sigset_t& signals) {
  using namespace std::chrono_literals;
  const auto token = TUTTI_TRY(pod ? pod->token.join : executor_token_of(options));
  const auto start = std::chrono::steady_clock::now();
  const auto key = TUTTI_TRY(link::make_key_request());
  const auto members = split_list(options.join);
  const auto first = random_executor_number() % members.size();
  auto backoff = 50ms;
  for (std::size_t tries = 0;; ++tries) {
    const auto& member = members[(first + tries) % members.size()];
    auto joined = link::join_cluster(
      member, token, {.address = {}, .version = std::string{program_version}, .key = key}, 10s);
    if (joined)
      return std::optional{std::move(joined->identity)};
    if (joined.error().code != ec::unavailable
        || (pod && std::chrono::steady_clock::now() - start > pod_context::contact_timeout))
      return joined.error();
    constexpr std::size_t tries_per_warning = 30;
    if (tries % tries_per_warning == 0)
      log::warning("waiting-for-members", {{"member", member}, {"why", joined.error().message}});
    if (is_stopped_within(signals, backoff))
      return std::optional<link::node_identity>{};
    backoff = std::min<std::chrono::milliseconds>(2 * backoff, 2s);
  }
}

} // namespace

status run_executor_node(const config::node_options& options, const sigset_t& signals) {
  // The main thread waits in `sigwaitinfo`, so the process wakes it with a signal to itself.
  const auto wake_main_thread = [] { ::kill(::getpid(), SIGTERM); };
  std::optional<pod_context> pod;
  if (options.is_pod()) {
    pod = TUTTI_TRY(pod_context::open());
  }
  const auto process = TUTTI_TRY(executor_process::open(options, pod, wake_main_thread));
  const auto identity = join_as_executor(options, pod, signals);
  if (!identity || !*identity)
    return identity ? status{unit{}} : identity.error();
  TUTTI_TRY(process->connect(**identity));
  // The first signal drains, and a second one ends the process immediately.
  for (auto draining = false; !process->outcome();) {
    const auto number = ::sigwaitinfo(&signals, nullptr);
    if (number == SIGHUP) {
      reopen_log(options.log_file);
    } else if (number > 0 && !process->outcome()) {
      if (std::exchange(draining, true))
        ::_exit(128 + number);
      log::info("draining", {{"signal", std::to_string(number)}});
      process->drain();
    }
  }
  log::info("stopped");
  return *process->outcome();
}

} // namespace tutti::actors
