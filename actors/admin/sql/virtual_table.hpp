#pragma once

#include "actors/admin/sql/table.hpp"

struct sqlite3;

namespace tutti::sql {

/// Shared by the tables of one query.
struct scan_control {
  std::function<bool()> time_is_up{};
  std::optional<error> failure{}; ///< of a table
};

struct bound_table {
  const table* source = nullptr;
  scan_control* control = nullptr;
};

/// Makes the table known to the connection, which it must outlive. Gives SQLite's result code.
int add_virtual_table(sqlite3* db, bound_table& bound);

} // namespace tutti::sql
