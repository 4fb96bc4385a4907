#pragma once

#include "config/options/node_options.hpp"

#include <cstddef>

namespace tutti::actors {

/// How many of each thing that needs file descriptors a node has at most, so that all together stay
/// within the limit of the process and none can starve another.
struct file_budget {
  std::size_t process_slots = 0;
  std::size_t store_files = 0;
  std::size_t accepted_links = 0;
  /// Calls of HTTP steps.
  std::size_t http_calls = 0;
  /// Calls to the API of Kubernetes, and as many streams.
  std::size_t kubernetes_calls = 0;
  std::size_t connections = 0;
  std::size_t spare_connections = 0;

  bool operator==(const file_budget&) const = default;
};

/// The parts that not every node has.
struct optional_parts {
  bool cluster = false;
  bool kubernetes = false;
};

/// Shares out `limit` descriptors. Each part gets what the options ask for if there are enough, and
/// at any limit the few without which it cannot work.
file_budget share_files(std::size_t limit, const config::node_options& options,
                        optional_parts parts);

/// The same for the soft limit of this process; warns if a part gets less than it asks for.
file_budget budget_of_process(const config::node_options& options, optional_parts parts);

} // namespace tutti::actors
