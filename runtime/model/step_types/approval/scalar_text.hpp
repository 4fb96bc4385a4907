#pragma once

#include "runtime/model/json.hpp"

#include <boost/json/value.hpp>

#include <optional>
#include <string>

namespace tutti::model::step_types::approval {

/// A string as it is, and a number or a boolean as it is written; nothing for other values.
inline std::optional<std::string> scalar_to_text(const boost::json::value& given) {
  if (given.is_null() || given.is_structured())
    return std::nullopt;
  // An exact number is a string in memory, but is written without quotes.
  auto written = to_text(given);
  return written.starts_with('"') ? std::string{given.get_string()} : std::move(written);
}

} // namespace tutti::model::step_types::approval
