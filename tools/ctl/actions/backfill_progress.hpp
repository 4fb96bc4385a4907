#pragma once

#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/json_view.hpp"

namespace tutti::ctl {

/// Whether `plan` still lists every time that has a run in `earlier`. A push that changes the
/// schedule changes the times of a range, while the runs for the earlier times continue.
bool has_all_served_times(const json_value& plan, const json_value& earlier);

/// Updates the states in the plan of a range from the stored backfills and the instances.
result<json_value> refresh_backfill_times(const invocation& call, json_value plan);

} // namespace tutti::ctl
