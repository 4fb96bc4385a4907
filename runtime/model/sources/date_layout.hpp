#pragma once

#include "runtime/base/error.hpp"

#include <optional>
#include <string>
#include <string_view>

/// How a file name writes its date, such as `%d%m%Y`. Each field has a fixed width.
namespace tutti::model {

status check_date_layout(std::string_view layout);

/// The length of a date. @pre the layout is valid
std::size_t width_of_date_layout(std::string_view layout);

/// Returns `2026-01`, `2026-01-05` or `2026-01-05T07`. The date need not exist, so that a wrong
/// layout does not hide files. @pre the layout is valid
std::optional<std::string> read_date_layout(std::string_view layout, std::string_view text);

} // namespace tutti::model
