#pragma once

#include "runtime/dsl/dsl.hpp"
#include "tools/ctl/output/json_view.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace tutti::ctl {

/// An error or a warning about a definition.
struct diagnostic {
  /// `line` and `column` are 0 where the position is unknown.
  dsl::mistake location;
  /// As the API words it: `line 8, column 15: PATH: MESSAGE`.
  std::string text;
};

/// `located` has the structured form of those `texts` that the reader of YAML has found.
std::vector<diagnostic> diagnostics_of(const std::vector<std::string>& texts,
                                       const std::vector<dsl::mistake>& located = {});

/// `FILE:LINE:COLUMN: SEVERITY: MESSAGE`, as compilers print it and editors read it.
std::string diagnostic_line(const std::string& file, std::string_view severity,
                            const diagnostic& found);

json_value diagnostic_json(std::string_view severity, const diagnostic& found);

} // namespace tutti::ctl
