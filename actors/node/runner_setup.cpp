#include "actors/node/runner_setup.hpp"

#include "actors/executors/files/environment_builder.hpp"
#include "actors/executors/process/isolation/node_isolation.hpp"
#include "actors/executors/process/python/python_files.hpp"
#include "runtime/base/list_text.hpp"

#include <cstdlib>

namespace tutti::actors {

worker::runner_options runner_options_of(const config::node_options& options,
                                         const std::filesystem::path& runs_dir) {
  worker::runner_options out;
  out.runs_dir = runs_dir.string();
  out.step_binary
    = (std::filesystem::read_symlink("/proc/self/exe").parent_path() / "tutti-step").string();
  out.running_max = static_cast<std::size_t>(options.process_slots) + jobs::hook_slots
                    + files::environment_builds_max;
  out.python = {.interpreter = options.python,
                .package = python_files(),
                .directory = (runs_dir.parent_path() / "python").string(),
                .warm_max = static_cast<std::size_t>(options.warm_processes),
                .warm_idle_ms = options.warm_idle_timeout_ms};
  for (const auto& name : split_list(options.step_variables))
    // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment
    if (const auto* value = std::getenv(name.c_str()))
      out.base_env.emplace_back(name, value);
  return out;
}

worker::job_limits job_limits_of(const config::node_options& options) {
  return {.log_max_bytes = options.step_log_max_bytes,
          .orphan_grace_ms = options.orphan_grace_ms,
          .open_file_soft_max = options.job_open_files,
          .umask = options.job_umask};
}

jobs::node_room room_of(const config::node_options& options, const node_isolation& isolation) {
  jobs::node_room room{.node = static_cast<jobs::node_no>(options.node_id),
                       .slots = static_cast<std::uint64_t>(options.process_slots),
                       .memory_mb = options.process_memory_bytes / (std::int64_t{1} << 20U),
                       .labels = config::labels_of(options)};
  for (auto& feature : isolation.features())
    room.labels.push_back(std::move(feature));
  return room;
}

} // namespace tutti::actors
