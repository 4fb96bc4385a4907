#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace tutti::worker {

/// Lets a job be forked from a warm parent. Part of spec.json: append only.
struct warm_start {
  /// Jobs share a parent only if this text, and all that the parent is started with, are equal.
  std::string scope{};
  /// Names of the variables that carry parameters. The parent does not get them.
  std::vector<std::string> job_variables{};
  /// What the parent imports. The fork imports the rest of `job_modules`.
  std::vector<std::string> parent_modules{};
  std::vector<std::string> job_modules{};
  /// The directory that a sandbox shows as `warm_bundle_path` during this job only.
  std::string bundle{};
  /// Successive jobs of a session run in the same fork. Empty without `reuse`.
  std::string session{};
  /// The fork exits after the job if it and its parent have more memory.
  std::int64_t session_memory_bytes = 0;
  /// The order only starts the parent.
  bool has_no_job = false;
};

inline constexpr char warm_bundle_path[] = "/step/bundle";

/// A job that calls a Python function through the node's launcher.
struct python_job {
  std::string entry{}; ///< `module:function`
  std::vector<std::string> preload{};
  bool allows_warm_start = false;
  warm_start warm{};
  /// On the host; empty if there is none.
  std::string bundle{};
  /// The directory with the bundle's copy of `tutti`, as the job sees it; may be empty.
  std::string sdk_directory{};
  /// See `model::python_launch`.
  std::string run{};
  bool reuse = false;
  bool is_last_of_run = false;
  std::vector<std::string> packages{};
};

/// What an idle supervisor reports about its warm parent.
struct warm_state {
  std::int64_t age_ms = 0;
  std::int64_t parent_bytes = 0;
  /// Of the fork that waits for the next job of its session; 0 if there is none.
  std::int64_t session_bytes = 0;
  /// The CPU time in which the last job has imported the modules that the parent lacks.
  std::int64_t import_us = 0;
};

/// Bounds the age of what a library has read during its import, such as a configuration file.
inline constexpr std::int64_t warm_parent_age_max_ms = 3'600'000;

} // namespace tutti::worker
