#pragma once

#include "runtime/base/ordered_map.hpp"
#include "runtime/engine/messages/address.hpp"
#include "runtime/engine/messages/traits.hpp"

#include <cstdint>
#include <string>

namespace tutti::engine {

/// A client approves or rejects an approval step. Stored: append only.
struct answer_approval {
  static constexpr message_traits traits{.name = "answer_approval", .protocol = 4};

  std::int64_t attempt = 0; ///< whose approvers include the caller
  bool approved = false;
  std::string caller{};
  std::string comment{};
  ordered_map<std::string> values{};
  /// The caller may not edit the workflow, so later steps may use free text only as data.
  bool restricted = false;

  template <class Self = answer_approval>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "attempt", &Self::attempt), field(2, "approved", &Self::approved),
                      field(3, "caller", &Self::caller), field(4, "comment", &Self::comment),
                      field(5, "values", &Self::values), field(6, "restricted", &Self::restricted));
  }
};

} // namespace tutti::engine
