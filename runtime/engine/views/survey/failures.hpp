#pragma once

#include "runtime/engine/views/survey/reader.hpp"

#include <vector>

namespace tutti::engine::views::survey {

struct open_failures {
  std::vector<known_run> runs; ///< the newest first
  bool incomplete = false;
};

/// The failed runs that nobody has restarted, acknowledged or unblocked: those that ended at
/// `request.since` or later, and else the last result of each active workflow.
open_failures find_open_failures(reader& read, const query& request);

/// `failure_causes` of the failures after the cursor. A cause has the same ID on all pages.
json_result failure_causes_page(const shard_reader& from, query request);

} // namespace tutti::engine::views::survey
