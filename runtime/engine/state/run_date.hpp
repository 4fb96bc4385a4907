#pragma once

#include "runtime/engine/messages/run_date.hpp"
#include "runtime/engine/state/run_context.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

/// The logical date of a run: the day whose data it processes. Days count from 1970-01-01.
namespace tutti::engine {

/// The day of RUN_TS in the run's time zone, unless a date param was set to another day.
run_date run_date_of(const run_spec& spec, const model::workflow& definition);

/// The same for any run, also for the iteration of a loop.
run_date run_date_of(const run_context& run);

/// The time zone of a run that does not set WORKFLOW_CRON_TIMEZONE; empty = UTC.
const std::string& default_timezone_of(const run_spec& spec, const model::workflow& definition);

/// Reads `2026-01-31` or `20260131`.
std::optional<std::int64_t> parse_day(std::string_view date);

/// `2026-01-31`
std::string day_text(std::int64_t day);

} // namespace tutti::engine
