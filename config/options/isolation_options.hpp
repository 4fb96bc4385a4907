#pragma once

#include "config/options/option.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace tutti::config {

/// As whom steps run, and what they see and may use. Lists are separated by commas.
struct isolation_options {
  std::string sandbox = "auto";
  std::string run_as;
  bool sandbox_network = true;
  std::string sandbox_read;
  std::string sandbox_write;
  std::string sandbox_hide;
  std::string sandbox_cgroup;
  /// 0: no limit.
  std::int64_t sandbox_memory_bytes = 0;
  std::int64_t sandbox_cpu_percent = 0;
  std::int64_t sandbox_pids = 0;
  std::string podman;
  bool container_ignore_image = false;
};

struct node_options;

/// The section `isolation` of the table of options.
std::vector<scoped_option<node_options>> isolation_lines();

} // namespace tutti::config
