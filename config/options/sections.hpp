#pragma once

#include "config/options/node_options.hpp"

/// The sections of `node_table`, which are defined in the files `*_sections.cpp`.
namespace tutti::config::sections {

using self = node_options;
using lines = std::vector<scoped_option<self>>;

inline constexpr bounds process_slots_bounds{1, 10'000};
inline constexpr std::int64_t kb = 1LL << 10;
inline constexpr std::int64_t mb = 1LL << 20;
inline constexpr std::int64_t gb = 1LL << 30;
inline constexpr std::int64_t second = 1000;
inline constexpr std::int64_t hour = 3600 * second;
inline constexpr std::int64_t day = 24 * hour;

lines top_lines();
lines log_lines();
lines server_lines();
lines login_lines();
lines security_lines();

lines engine_lines();
lines retention_lines();

lines process_lines();
lines kubernetes_lines();
lines mail_lines();
lines http_step_lines();

lines cluster_lines();
lines backup_lines();
lines storage_lines();

} // namespace tutti::config::sections
