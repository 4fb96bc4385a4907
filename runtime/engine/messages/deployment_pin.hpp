#pragma once

#include "runtime/model/definition.hpp"

#include <cstdint>
#include <string>

namespace tutti::engine {

/// The deployment in which a run finds the subworkflows and job templates of its project. Stored;
/// protocol 6.
struct deployment_pin {
  std::string target{}; ///< `sales` or `sales@pr-42`
  std::int64_t number = 0;

  bool operator==(const deployment_pin&) const = default;

  template <class Self = deployment_pin>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "target", &Self::target), field(2, "number", &Self::number));
  }
};

} // namespace tutti::engine
