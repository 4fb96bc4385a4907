#include "tools/ctl/strict_validation.hpp"

#include <algorithm>
#include <iterator>

namespace tutti::ctl {

std::vector<diagnostic> server_warnings(const json_value& response) {
  auto warnings = diagnostics_of(strings_of(response, "warnings"));
  for (auto& note : diagnostics_of(strings_of(response, "notes"))) {
    note.is_note = true;
    warnings.push_back(std::move(note));
  }
  return warnings;
}

void strict_rule::add(const definition_file& definition) {
  for (const auto& warning : definition.strict_warnings)
    if (std::ranges::count(python_warnings_, warning) == 0)
      python_warnings_.push_back(warning);
}

void strict_rule::apply(std::vector<diagnostic>& warnings, std::vector<diagnostic>& errors) const {
  const auto counts = [](const diagnostic& warning) { return !warning.is_note; };
  std::ranges::copy_if(warnings, std::back_inserter(errors), counts);
  std::erase_if(warnings, counts);
  std::ranges::move(diagnostics_of(python_warnings_), std::back_inserter(errors));
}

} // namespace tutti::ctl
