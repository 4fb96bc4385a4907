#pragma once

#include "runtime/model/param.hpp"

#include <optional>
#include <string_view>

/// Each built-in date is also available with the suffix `_ISO`. These names are resolved when they
/// are read, and never stored: runs list the same params as in Maestro.
namespace tutti::params {

inline constexpr std::string_view iso_date_suffix = "_ISO";

/// `RUN_DATE` for `RUN_DATE_ISO`; nothing for a name that is no ISO form of a built-in date.
std::optional<std::string_view> date_of_iso_name(std::string_view name);

/// `2026-01-05` for `20260105`. A value in another form, which a caller has set, stays as it is.
model::value to_iso_date(const model::value& date);

} // namespace tutti::params
