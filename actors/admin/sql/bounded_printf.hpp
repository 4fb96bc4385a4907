#pragma once

struct sqlite3;

namespace tutti::sql {

/// Replaces `printf` and `format` by ones that refuse to repeat a character beyond the length limit
/// of the connection. Those of SQLite 3.40 go on for many seconds, and cannot be interrupted. Gives
/// SQLite's result code.
int bound_printf(sqlite3* db);

} // namespace tutti::sql
