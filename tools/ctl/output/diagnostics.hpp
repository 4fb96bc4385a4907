#pragma once

#include "runtime/dsl/dsl.hpp"
#include "tools/ctl/output/json_view.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace tutti::ctl {

/// An error or a warning about a definition. `line` is 0 where the position is unknown.
using diagnostic = dsl::mistake;

/// Diagnostics without a position.
std::vector<diagnostic> diagnostics_of(const std::vector<std::string>& messages);

/// `FILE:LINE:COLUMN: SEVERITY: MESSAGE`, as compilers print it and editors read it.
std::string diagnostic_line(const std::string& file, std::string_view severity,
                            const diagnostic& found);

json_value diagnostic_json(std::string_view severity, const diagnostic& found);

} // namespace tutti::ctl
