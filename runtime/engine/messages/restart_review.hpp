#pragma once

#include "runtime/model/fields.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

/// What a restart needs to tell which finished work is outdated, besides the params and definitions
/// of its runs. It travels from the request to the run, and on to its loops and subworkflows.
/// Stored: append only.
namespace tutti::engine {

/// How two bundles differ. Each name is the first file of its kind that is new, changed or gone, or
/// is empty. The file that defines the workflow does not count.
struct bundle_change {
  std::string from{}; ///< SHA-256
  std::string to{};
  std::string python_file{};
  std::string other_file{};

  bool operator==(const bundle_change&) const = default;

  template <class Self = bundle_change>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "from", &Self::from), field(2, "to", &Self::to),
                      field(3, "python_file", &Self::python_file),
                      field(4, "other_file", &Self::other_file));
  }
};

struct restart_review {
  static constexpr bool is_omitted_if_empty = true;

  /// The steps whose finished work the user keeps, whatever has changed. Protocol 8.
  std::vector<std::string> kept_steps{};
  /// Files outside of bundles that have changed since the run, as the client reports. Protocol 8.
  std::vector<std::string> changed_files{};
  /// A pair of bundles that is missing here counts as changed in all files.
  std::vector<bundle_change> bundles{};
  /// The `subworkflow_id`s that now lead to a version with other work.
  std::vector<std::string> changed_workflows{};
  /// Params whose changes the enclosing loop or subworkflow step has already judged.
  std::vector<std::string> judged_params{};
  bool is_inside_kept_step = false;

  bool empty() const { return *this == restart_review{}; }

  bool names_kept_step(std::string_view step_id) const {
    return std::find(kept_steps.begin(), kept_steps.end(), step_id) != kept_steps.end();
  }

  bool keeps(std::string_view step_id) const {
    return is_inside_kept_step || names_kept_step(step_id);
  }

  bool operator==(const restart_review&) const = default;

  template <class Self = restart_review>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "kept_steps", &Self::kept_steps),
                      field(2, "changed_files", &Self::changed_files),
                      field(3, "bundles", &Self::bundles),
                      field(4, "changed_workflows", &Self::changed_workflows),
                      field(5, "judged_params", &Self::judged_params),
                      field(6, "is_inside_kept_step", &Self::is_inside_kept_step));
  }
};

} // namespace tutti::engine
