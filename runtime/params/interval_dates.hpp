#pragma once

#include "runtime/params/defaults.hpp"

#include <span>
#include <string_view>

/// The data interval of a run, and the days next to its date. Like the ISO dates, these names are
/// resolved when they are read, and never stored.
namespace tutti::params {

inline constexpr std::string_view previous_business_day_name = "TARGET_BUSINESS_DATE_MINUS_1";
inline constexpr std::string_view next_business_day_name = "TARGET_BUSINESS_DATE_PLUS_1";

std::span<const std::string_view> interval_date_names();

bool is_interval_date(std::string_view name);

/// @param others resolves the built-in params that the value is derived from
/// @pre `is_interval_date(name)`
result<model::value> interval_date(std::string_view name, const instance_facts& instance,
                                   const default_lookup& others);

/// `params.addDays`. With a calendar, it counts business days, and 0 days after a holiday is the
/// business day before it.
result<model::value> add_workflow_days(const instance_facts& instance, const std::string& date,
                                       const std::string& count);

} // namespace tutti::params
