#pragma once

#include "actors/api/api_parts.hpp"

#include <functional>
#include <string>

namespace tutti::http {

/// Something whose end one row records, such as a backfill.
struct polled_row {
  engine::entity_id owner;
  std::string key;
  /// Called after each write of the row, so it must be cheap. False if the row cannot be read.
  std::function<bool()> is_in_progress;
  std::function<engine::views::json_result()> view;
};

/// Responds with the view when the work has finished, or after the request's `wait_ms`. A node that
/// has no capacity for another waiting request responds immediately.
void serve_long_poll(const deps_ptr& deps, param_reader& read, const responder& to, polled_row row);

} // namespace tutti::http
