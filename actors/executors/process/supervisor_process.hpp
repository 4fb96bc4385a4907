#pragma once

#include "actors/executors/process/run_folder.hpp"
#include "actors/executors/process/step_files.hpp"

#include <boost/json/object.hpp>

#include <sys/types.h>

#include <optional>
#include <string>

namespace tutti::worker {

/// A supervisor that was just started, and the talk with it.
struct supervisor_process {
  pid_t pid = -1;
  unique_fd link;
};

/// Starts `step_binary` for the folder, in a session of its own and with nothing inherited but
/// its end of the link. Whether it gets the folder's lock is for it to find out.
result<supervisor_process> start_supervisor(const std::string& step_binary,
                                            const std::string& folder);

/// Sends a short message, which fits whole or not at all. Never waits.
bool send_line(const unique_fd& link, const boost::json::object& message);

/// Hands over a job's secrets as a file in memory, so that their size does not matter. Never waits.
status send_secrets(const unique_fd& link, const job_secrets& secrets);

/// Has `step_binary` try an order that needs no run folder, and waits for it. The error says what
/// the machine does not allow.
status probe_order(const std::string& step_binary, const step_order& order);

/// Connects to the supervisor that listens in the folder, if there is one.
std::optional<unique_fd> connect_supervisor(const run_folder& folder);

} // namespace tutti::worker
