#pragma once

#include "runtime/views/survey/reader.hpp"

#include <map>
#include <memory>
#include <string>

/// The upcoming starts of schedules, for the list of starts and for the timeline.
namespace tutti::engine::views::survey {

struct scheduled_start {
  std::string workflow_id{};
  const catalog_entry* workflow = nullptr; ///< owned by the reader
  std::shared_ptr<const model::time_trigger> trigger{};
};

struct scheduled_starts {
  std::multimap<time_ms, scheduled_start> earliest{}; ///< at most `query::first`
  std::int64_t count = 0;
  bool incomplete = false;     ///< there may be more than `count`
  std::string next_cursor{};   ///< empty unless workflows remain
  time_ms complete_before = 0; ///< those have no earlier start
};

/// The starts from `request.now` to `request.until`.
result<scheduled_starts> find_scheduled_starts(reader& read, const query& request);

} // namespace tutti::engine::views::survey
