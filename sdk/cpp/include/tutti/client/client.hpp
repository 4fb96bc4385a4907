#pragma once

#include <caf/expected.hpp>

#include <tutti/client/errors.hpp>
#include <tutti/client/messages.hpp>
#include <tutti/client/operations.hpp>
#include <tutti/client/subscription.hpp>
#include <tutti/client/worker.hpp>

#include <functional>

/// Tutti for services that are made of CAF actors.
namespace tutti::client {

/// Stands for a whole cluster. Requests run side by side, in no order.
using handle = caf::typed_actor<
  caf::replies_to<push>::with<pushed>, caf::replies_to<start>::with<started>,
  caf::replies_to<restart>::with<started>, caf::replies_to<stop>::with<accepted>,
  caf::replies_to<send_signal>::with<signal_sent>, caf::replies_to<read_run>::with<run_info>,
  caf::replies_to<read_step>::with<step_info>, caf::replies_to<ask_why>::with<reasons>,
  caf::replies_to<subscribe>::with<subscribed>, caf::replies_to<register_worker>::with<registered>,
  caf::replies_to<report_job>::with<accepted>, caf::replies_to<cancel>::with<accepted>,
  caf::replies_to<dry_run>::with<plan>, caf::replies_to<api_call>::with<api_response>,
  caf::replies_to<list_page>::with<page<values>>, caf::replies_to<list_runs>::with<page<run_info>>,
  caf::replies_to<start_backfill>::with<backfill_started>,
  caf::replies_to<read_backfill>::with<backfill_info>,
  caf::replies_to<list_approvals>::with<page<approval>>,
  caf::replies_to<answer_approval>::with<accepted>, caf::replies_to<read_log>::with<chunk>,
  caf::replies_to<list_files>::with<page<file_info>>, caf::replies_to<read_file>::with<chunk>,
  caf::replies_to<read_state>::with<state_entry>, caf::replies_to<write_state>::with<state_entry>>;

struct options {
  /// `HOST:PORT` of some nodes, as in their option `service-listen`.
  std::vector<std::string> nodes;
  /// Where the library keeps key and certificate. Its folder must exist.
  std::string credential_file;
  /// From `tutti client token`. Not used if the file has a certificate that came by this token.
  std::string token{};
  /// For so long a request is repeated while no node answers it.
  std::chrono::milliseconds patience{30'000};
  /// Requests under way, up to 3,000; further ones get `errc::overloaded`.
  std::size_t requests_max = 1024;
  /// Gets a line for each lost link, renewal and refused result. May be null; must not block.
  std::function<void(const std::string&)> log{};
  /// Has no effect; `connect` rejects any other value.
  int edition = 2;
};

/// Spawns the client. Blocks only to exchange a token, for `patience` at most. The client ends by
/// an exit message, or when it has no handle, request, subscriber or worker left.
caf::expected<handle> connect(caf::actor_system& system, options with);

} // namespace tutti::client
