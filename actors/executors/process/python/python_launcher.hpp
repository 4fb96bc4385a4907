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
};

/// Gives Python jobs a command line, which runs the launcher in the server's own copy of the
/// package. Unpacks that copy on first use. Belongs to the runner's thread.
class python_launcher {
public:
  explicit python_launcher(python_options options) : options_(std::move(options)) {}

  /// Replaces `spec.python`, if there is one, by `argv`, a mount and `warm`. After an error the
  /// spec is unchanged.
  status apply(job_spec& spec);

private:
  status unpack();

  python_options options_;
  std::string unpacked_; ///< has the directory `tutti` in it
};

/// Equal for jobs that are likely to share a warm parent; the supervisor decides. Empty for a job
/// that starts cold.
std::string warm_key(const job_spec& spec);

} // namespace tutti::worker
