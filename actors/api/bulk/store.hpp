#pragma once

#include "actors/api/api_parts.hpp"
#include "runtime/engine/entities/bulk/state.hpp"

#include <functional>

namespace tutti::http {

/// How routes reach the bulk actions.
struct bulk_store {
  /// Gets the number of the action, on a thread that may read rows.
  using change_handler = std::function<void(result<std::int64_t>)>;

  deps_ptr deps{};
  std::function<void()> wake_driver{};

  const engine::row_reader& rows() const;

  void create(engine::create_bulk_action creation, change_handler done) const;
  void change(engine::message_ptr request, change_handler done) const;
};

} // namespace tutti::http
