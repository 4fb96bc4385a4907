#pragma once

#include "actors/executors/process/job.hpp"
#include "runtime/base/embedded_file.hpp"
#include "runtime/base/error.hpp"

#include <cstdint>
#include <span>
#include <string>

namespace tutti::worker {

struct python_options {
  /// For jobs that name no interpreter and have neither an environment nor an image.
  std::string interpreter = "python3";
  /// The files of the package `tutti`, and the directory that they are unpacked below.
  std::span<const embedded_file> package{};
  std::string directory{};
  /// Idle warm parents; 0 disables warm starts.
  std::size_t warm_max = 0;
  std::int64_t warm_idle_ms = 300'000;
  std::int64_t warm_memory_bytes = 0;
  /// Has the recipes of warm parents. They are discarded if `node_settings` has changed.
  std::string warm_directory{};
  std::string node_settings{};
};

/// Of the idle warm parents.
struct warm_usage {
  std::size_t count = 0;
  std::int64_t bytes = 0;
};

/// Gives Python jobs a command line, which runs the launcher in the server's own copy of the
/// package. Unpacks that copy on first use. Belongs to the runner's thread.
class python_launcher {
public:
  explicit python_launcher(python_options options) : options_(std::move(options)) {}

  /// Sets `argv`, a mount and `warm`. After an error the spec is unchanged. @pre `spec.python`
  status apply(job_spec& spec);

private:
  status unpack();

  python_options options_;
  std::string unpacked_; ///< has the directory `tutti` in it
};

std::string package_digest(std::span<const embedded_file> package);

/// Equal for jobs whose warm parents can differ only in their modules. The supervisor makes the
/// exact comparison. @pre `spec.warm`
std::string warm_family(const job_spec& spec);

} // namespace tutti::worker
