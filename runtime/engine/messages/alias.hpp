#pragma once

#include "runtime/engine/messages/traits.hpp"
#include "runtime/model/fields.hpp"

#include <string>

namespace tutti::engine {

/// Makes the receiver's ID stand for another workflow. It precedes the push that lists that ID, and
/// is rejected with `ec::conflict` if the receiver is a workflow itself. Stored.
struct set_alias {
  static constexpr message_traits traits{.name = "set_alias", .protocol = 6, .idempotent = true};

  std::string workflow_id{};

  template <class Self = set_alias>
  static constexpr auto fields() {
    return field_list(model::field(1, "workflow_id", &Self::workflow_id));
  }
};

} // namespace tutti::engine
