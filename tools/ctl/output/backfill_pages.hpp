#pragma once

#include "tools/ctl/output/json_view.hpp"
#include "tools/ctl/output/text.hpp"

#include <cstdint>
#include <string>
#include <string_view>

/// Text for the responses about backfills. A range of time and a stored backfill have one shape.
namespace tutti::ctl {

std::int64_t backfill_count(const json_value& backfill, std::string_view state);

/// `3 done, 1 failed`.
std::string backfill_counts(const json_value& backfill);

std::string backfill_page(const json_value& backfill, const look& how);

std::string backfill_list_page(const json_value& list, const look& how);

} // namespace tutti::ctl
