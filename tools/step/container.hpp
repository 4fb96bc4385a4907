#pragma once

#include "tools/step/job_start.hpp"

/// Jobs in an image. Podman makes the container, and this program is its process 1. Command,
/// variables and secrets go past podman, which would store them.
namespace tutti::step {

inline constexpr char container_init_flag[] = "--container-init";
/// The folder in the run folder that stands for `worker::empty_image`.
inline constexpr char empty_root[] = "root";

/// Starts podman. `passed`: stdout, stderr, the channel, the cgroups.
/// @pre the working directory is the run folder
result<pid_t> start_container(const worker::step_order& order, const worker::job_secrets& secrets,
                              std::vector<int> passed);

/// Inside the container. `order_fd` is the descriptor behind those of the cgroups.
[[noreturn]] void run_container_init(int order_fd);

} // namespace tutti::step
