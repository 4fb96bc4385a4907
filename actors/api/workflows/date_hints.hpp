#pragma once

#include "runtime/model/definition.hpp"

#include <string>
#include <vector>

namespace tutti::http {

/// Hints about built-in dates that a definition reads, and that two runs of a time trigger
/// share, or that none has, when the clocks change. Each continues the trigger's path.
std::vector<std::string> date_hints(const model::time_trigger& trigger,
                                    const std::vector<std::string>& names_read);

/// A note for each trigger with runs whose day is not that of UTC, if the workflow reads
/// RUN_DATE. The author may mean that date, so a note must not fail a strict validation.
std::vector<std::string> utc_date_notes(const model::workflow& definition);

/// The built-in date params that a definition mentions and does not define itself.
std::vector<std::string> dates_read_by(const model::workflow& definition);

} // namespace tutti::http
