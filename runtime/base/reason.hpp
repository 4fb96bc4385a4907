#pragma once

#include "runtime/base/error.hpp"

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <variant>

/// Reason codes are the stable names by which programs tell errors, failures and waits apart. They
/// are listed in docs/reference/reasons.md. A released code never changes its meaning.
namespace tutti {

struct reason_field {
  std::string_view name;
  std::variant<std::string_view, std::int64_t> value;
};

/// The fields as the text of a JSON object; empty if there are none.
std::string reason_fields(std::initializer_list<reason_field> fields);

/// @pre `reason` views a constant
error with_reason(error failure, std::string_view reason,
                  std::initializer_list<reason_field> fields = {});

/// A copy of a code that lives as long as the program, for codes that were read from a row or the
/// network. Returns an empty view for an overlong code, or when too many different ones were seen.
std::string_view intern_reason(std::string_view code);

} // namespace tutti
