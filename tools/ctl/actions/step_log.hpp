#pragma once

#include "tools/ctl/api/locate.hpp"
#include "tools/ctl/invocation.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace tutti::ctl {

/// Which output of which attempt.
struct log_name {
  std::string step_id;
  /// A number, or `latest`.
  std::string attempt = "latest";
  std::string stream = "stdout";
};

/// Waits while the step has not begun and its run goes on; calls `say` once if there is something
/// to wait for. Leaves all errors to the one who reads the log.
void wait_for_step(const server_link& link, const run_name& run, const std::string& step_id,
                   const std::function<void()>& say);

/// Prints the logs of a step as the flags of `tutti logs` say. While a log is followed, a server
/// that goes away is asked again for a minute.
status print_step_log(const invocation& call, const server_link& link, const run_name& run,
                      const std::string& step_id);

/// The last lines of an output, made safe for a terminal; none when it cannot be had.
std::vector<std::string> last_log_lines(const server_link& link, const run_name& run,
                                        const log_name& name, std::size_t lines_max);

} // namespace tutti::ctl
