#pragma once

#include "runtime/base/ordered_map.hpp"
#include "runtime/model/fields.hpp"

#include <string>

namespace tutti::model {

/// The values that an environment had when a version was pushed to it. Stored.
struct environment_values {
  ordered_map<std::string> params{}; ///< each value is JSON
  /// Always set. Without it, a member of protocol 7 lets the params of a step take precedence.
  bool is_strict = false;
  /// A dynamic workflow has computed the literals of these steps, so they are no constants.
  bool is_in_call = false;

  bool operator==(const environment_values&) const = default;

  template <class Self = environment_values>
  static constexpr auto fields() {
    return field_list(field(1, "params", &Self::params), field(2, "is_strict", &Self::is_strict),
                      field(3, "is_in_call", &Self::is_in_call));
  }
};

} // namespace tutti::model
