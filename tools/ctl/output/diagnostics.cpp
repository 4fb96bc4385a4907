#include "tools/ctl/output/diagnostics.hpp"

#include "runtime/base/error_reasons.hpp"
#include "tools/ctl/output/text.hpp"

namespace tutti::ctl {

std::vector<diagnostic> diagnostics_of(const std::vector<std::string>& messages) {
  std::vector<diagnostic> all;
  all.reserve(messages.size());
  for (const auto& message : messages)
    all.push_back({.line = 0, .column = 0, .path = {}, .message = message});
  return all;
}

std::string diagnostic_line(const std::string& file, std::string_view severity,
                            const diagnostic& found) {
  const auto position
    = found.line == 0 ? "" : ":" + std::to_string(found.line) + ":" + std::to_string(found.column);
  const auto needs_path = found.line == 0 && !found.path.empty()
                          && !found.message.starts_with(found.path);
  return one_line(file) + position + ": " + std::string{severity} + ": "
         + one_line(needs_path ? found.path + ": " + found.message : found.message);
}

json_value diagnostic_json(std::string_view severity, const diagnostic& found) {
  boost::json::object described{{"severity", severity}, {"message", one_line(found.message)}};
  if (found.line != 0) {
    described["line"] = found.line;
    described["column"] = found.column;
  }
  if (!found.path.empty())
    described["path"] = found.path;
  if (!found.suggestion.empty())
    described["suggestion"] = found.suggestion;
  if (severity == "error")
    described["reason"] = found.reason.empty() ? error_reason::invalid_definition : found.reason;
  return described;
}

} // namespace tutti::ctl
