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
  /// Only jobs with the same scope and owner share a warm parent.
  std::string scope{};
  /// Names of the variables that carry parameters. A warm parent does not get them.
  std::vector<std::string> job_variables{};

  bool operator==(const python_launch&) const = default;

  template <class Self = python_launch>
  static constexpr auto fields() {
    return field_list(field(1, "entry", &Self::entry), field(2, "preload", &Self::preload),
                      field(3, "warm", &Self::warm), field(4, "scope", &Self::scope),
                      field(5, "job_variables", &Self::job_variables));
  }
};

} // namespace tutti::model
