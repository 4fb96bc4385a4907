#pragma once

#include "runtime/engine/entities/trigger/join_input.hpp"

#include <algorithm>
#include <optional>
#include <string>

namespace tutti::engine {

/// The keys that an event may affect. The default is all keys.
struct key_scope {
  std::string series{};                         ///< a prefix
  model::day_window days = model::all_key_days; ///< of the sliding key
};

/// The readers of an event, and the keys whose windows it closes.
result<key_scope> scope_of_event(const held_events& held, const join_input& input,
                                 const join_input::location& where);

/// Visits the keys of a scope that have an event of one input, series by series, the oldest first.
/// It takes one seek for each key, however long the gaps between them are.
class key_walk {
public:
  /// @pre `input.has_all_keys()`, and the references outlive this object
  key_walk(const held_events& held, const join_input& input, const key_scope& scope,
           std::string cursor, std::int64_t next_day)
    : held_(held),
      input_(input),
      scope_(scope),
      cursor_(std::move(cursor)),
      next_day_(next_day) {}

  bool is_done() const { return is_done_; }

  /// Nothing at the end of a series, so that the caller can bound the work.
  result<std::optional<join_key>> next();

  /// Leaves out the keys of the current series up to that day.
  void skip_through(std::int64_t day) { next_day_ = std::max(next_day_, day + 1); }

  /// The arguments with which another walk resumes.
  const std::string& cursor() const { return cursor_; }

  std::int64_t next_day() const { return next_day_; }

private:
  result<std::optional<join_key>> next_of_series(const join_key& series);

  const held_events& held_;
  const join_input& input_;
  const key_scope& scope_;
  std::string cursor_;
  std::int64_t next_day_;
  std::optional<join_key> series_; ///< any key of the current one
  bool is_done_ = false;
};

} // namespace tutti::engine
