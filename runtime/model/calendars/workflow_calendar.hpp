#pragma once

#include "runtime/base/error.hpp"
#include "runtime/model/definition.hpp"

#include <span>

/// How a definition gets its calendar, and which of its parts follow that calendar.
namespace tutti::model {

/// Replaces a named calendar with that of the project. A downloaded definition keeps its copy if
/// the project has none. Errors: bad_request.
status resolve_calendar(std::optional<business_calendar>& used,
                        std::span<const business_calendar> defined);
status resolve_calendar(workflow& definition, std::span<const business_calendar> defined);

/// Copies the workflow's calendar into the triggers that follow it. Fails if they are too many.
status share_calendar(workflow& definition);

/// The days on which the workflow is expected to run and to meet its deadline. Null = every day.
const business_calendar* working_days_of(const workflow& definition);

/// A trigger stays the same when the days of its calendar change.
bool is_same_trigger(time_trigger one, const time_trigger& other);

} // namespace tutti::model
