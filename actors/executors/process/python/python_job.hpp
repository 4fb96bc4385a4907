#pragma once

#include <string>
#include <vector>

namespace tutti::worker {

/// Lets a job be forked from a warm parent. Part of spec.json: append only.
struct warm_start {
  /// Jobs share a parent only if this text, and all that the parent is started with, are equal.
  std::string scope{};
  /// Names of the variables that carry parameters. The parent does not get them.
  std::vector<std::string> job_variables{};
};

/// A job that calls a Python function through the node's launcher.
struct python_job {
  std::string entry{}; ///< `module:function`
  std::vector<std::string> preload{};
  bool allows_warm_start = false;
  warm_start warm{};
};

} // namespace tutti::worker
