#pragma once

#include "config/options/node_options.hpp"

#include <csignal>

namespace tutti::actors {

/// Runs `tuttid --role executor` until SIGTERM or SIGINT has drained it. Fails if it cannot start,
/// or if its token is revoked. @pre all threads block `signals`
status run_executor_node(const config::node_options& options, const sigset_t& signals);

} // namespace tutti::actors
