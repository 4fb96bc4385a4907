#pragma once

#include "runtime/model/fields.hpp"

#include <string>
#include <vector>

namespace tutti::model {

/// Makes a job call a Python function through the launcher of the node that runs it. Sent between
/// nodes: append members only.
struct python_launch {
  /// `module:function`, in Tutti's Python package or in the job's environment.
  std::string entry{};
  /// Modules that a warm parent imports.
  std::vector<std::string> preload{};
  /// Whether the job may be forked from a warm parent.
  bool warm = false;
  /// The workflow. On an executor of 0.3.0, only its jobs share a warm parent.
  std::string scope{};
  /// Names of the variables that carry parameters. A warm parent does not get them.
  std::vector<std::string> job_variables{};
  /// Whether the job may run in the interpreter of an earlier job of `run`.
  bool reuse = false;
  /// Identifies the run, together with the iterations of its loops. Starts with `WORKFLOW/`.
  std::string run{};
  /// No later step of the run can reuse an interpreter. False if that is not known.
  bool is_last_of_run = false;
  std::vector<std::string> packages{}; ///< installed on top of the lock; sorted

  bool operator==(const python_launch&) const = default;

  template <class Self = python_launch>
  static constexpr auto fields() {
    return field_list(field(1, "entry", &Self::entry), field(2, "preload", &Self::preload),
                      field(3, "warm", &Self::warm), field(4, "scope", &Self::scope),
                      field(5, "job_variables", &Self::job_variables),
                      field(6, "reuse", &Self::reuse), field(7, "run", &Self::run),
                      field(8, "is_last_of_run", &Self::is_last_of_run),
                      field(820, "packages", &Self::packages));
  }
};

} // namespace tutti::model
