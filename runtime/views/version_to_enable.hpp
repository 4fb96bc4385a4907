#pragma once

#include "runtime/views/rows.hpp"

namespace tutti::engine::views {

/// The version that a disabled workflow gets when it is enabled: the one that was active last, so
/// that enabling undoes no rollback. It is the latest version if none was ever active, or if a
/// project has deployed one since. Nothing if the timeline does not reach back to the deactivation.
/// @pre `state.active_version == 0`
result<std::optional<std::int64_t>> version_to_enable(const shard_reader& from,
                                                      const workflow_state& state);

} // namespace tutti::engine::views
