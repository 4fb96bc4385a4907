#pragma once

#include "config/options/option.hpp"
#include "runtime/base/job_lease.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace tutti::config {

struct node_options;

struct executor_options {
  /// `member`, `executor` or `pod`.
  std::string role = "member";
  /// Of an executor. Empty: the host name.
  std::string executor_name{};
  /// Of a member: `IP:PORT` where executors connect; empty: none do.
  std::string executor_listen{};
  std::int64_t executor_lease_ms = job_lease::base_ms;
  /// Of an executor: `$TUTTI_SERVER` is its relay instead of its member.
  bool step_relay = false;
  /// Of an executor: it stops the steps that outlast `drain-timeout` instead of leaving them.
  bool drain_stops_steps = false;

  /// The executor of one attempt.
  bool is_pod() const { return role == "pod"; }

  bool is_executor() const { return role == "executor" || is_pod(); }
};

std::vector<scoped_option<node_options>> executor_lines();

/// For a node with the role `executor`. Rejects the options that only members use.
status validate_executor(const node_options& options);

/// For a member.
status validate_executor_port(const node_options& options);

} // namespace tutti::config
