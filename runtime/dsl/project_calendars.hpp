#pragma once

#include "runtime/dsl/yaml_tree.hpp"
#include "runtime/model/calendars/business_calendar.hpp"

namespace tutti::dsl {

/// The key `calendars` of a project file.
std::vector<model::business_calendar> read_project_calendars(const entry& map, const path& where,
                                                             report& out);

/// The workflow, in strict YAML or JSON, with the days of its calendar in place of the name. Lines
/// keep their numbers. Unchanged if it names none of these calendars.
std::string with_inline_calendar(std::string_view text, bool is_json,
                                 const std::vector<model::business_calendar>& defined);

} // namespace tutti::dsl
