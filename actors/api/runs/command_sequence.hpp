#pragma once

#include "actors/api/api_parts.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace tutti::http {

/// One of several messages that a request sends.
struct run_command {
  engine::entity_id to{};
  engine::message_ptr message{};
  std::string error_prefix{};
  bool is_independent = false; ///< later commands are sent even if it gets `bad_request`
};

/// Takes the first error, if any, and the number of runs that the commands have started.
using commands_done = std::function<void(const status& outcome, std::int64_t started)>;

/// Sends the commands in order, `batch_size` at a time. No batch follows one with an error, except
/// as `is_independent` allows. `done` is called once, on any thread.
void send_commands(const deps_ptr& deps, std::vector<run_command> commands, std::size_t batch_size,
                   commands_done done);

} // namespace tutti::http
