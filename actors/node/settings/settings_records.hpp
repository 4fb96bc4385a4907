#pragma once

#include "config/settings/state.hpp"
#include "runtime/engine/messages/record.hpp"
#include "runtime/engine/rows/row_reader.hpp"
#include "storage/journal/shard_write.hpp"

/// The record table `settings`: one record with the values, and one for each member. Every write
/// includes the first one, whose version therefore covers the table.
namespace tutti::actors {

struct stored_settings {
  config::settings_state state{};
  std::int64_t version = 0; ///< 0: nothing is stored
};

result<stored_settings> read_settings(const engine::row_reader& rows);

result<std::int64_t> read_settings_version(const engine::row_reader& rows);

/// Empty if nothing differs. The write fails with `ec::conflict` if `before` is outdated.
std::vector<engine::record_change> settings_writes(const stored_settings& before,
                                                   const config::settings_state& after);

/// The same as rows, for the store of a node that is not running.
result<std::vector<storage::row_op>> settings_rows(const engine::row_reader& rows,
                                                   const config::settings_state& after);

} // namespace tutti::actors
