#pragma once

#include <string>
#include <string_view>

/// A table is the signal `table:CONNECTION/TABLE`. All functions take stored names, which may have
/// the prefix of an environment.
namespace tutti::model {

inline constexpr std::string_view table_signal_prefix = "table:";

bool is_table_signal(std::string_view name);

/// The stored name of the connection. Empty for any other signal.
std::string connection_of_table(std::string_view name);

/// Writes a table in lower case, without quotes and without the schema `public`, `main` or `dbo`.
/// Other signals, and names with a reference, stay as they are.
std::string canonical_signal_name(std::string_view name);

} // namespace tutti::model
