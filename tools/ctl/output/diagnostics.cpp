#include "tools/ctl/output/diagnostics.hpp"

#include "runtime/base/error_reasons.hpp"
#include "tools/ctl/output/plain_message.hpp"
#include "tools/ctl/output/text.hpp"

#include <charconv>

namespace tutti::ctl {

namespace {

/// Takes `label` and the number after it off the front.
bool take_coordinate(std::string_view& text, std::string_view label, std::size_t& number) {
  if (!text.starts_with(label))
    return false;
  const auto [end, problem] = std::from_chars(text.data() + label.size(), text.data() + text.size(),
                                              number);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return problem == std::errc{};
}

/// The checks that run on the model return only a text, which `dsl::with_places` has prefixed.
dsl::mistake location_in(const std::string& text) {
  dsl::mistake location;
  std::string_view rest = text;
  if (!take_coordinate(rest, "line ", location.line)
      || !take_coordinate(rest, ", column ", location.column) || !rest.starts_with(": "))
    return {.line = 0, .column = 0, .path = {}, .message = text};
  location.message = rest.substr(2);
  return location;
}

} // namespace

std::vector<diagnostic> diagnostics_of(const std::vector<std::string>& texts,
                                       const std::vector<dsl::mistake>& located) {
  std::vector<diagnostic> all;
  for (const auto& text : texts) {
    auto& added = all.emplace_back(diagnostic{location_in(text), text});
    for (const auto& mistake : located)
      if (mistake.line == added.location.line && one_line(to_string(mistake)) == one_line(text))
        added.location = mistake;
  }
  return all;
}

std::string diagnostic_line(const std::string& file, std::string_view severity,
                            const diagnostic& found) {
  const auto& at = found.location;
  const auto position
    = at.line == 0 ? "" : ":" + std::to_string(at.line) + ":" + std::to_string(at.column);
  return one_line(file) + position + ": " + std::string{severity} + ": "
         + plain_message(at.message);
}

json_value diagnostic_json(std::string_view severity, const diagnostic& found) {
  const auto& at = found.location;
  boost::json::object described{{"severity", severity}, {"message", plain_message(at.message)}};
  if (at.line != 0) {
    described["line"] = at.line;
    described["column"] = at.column;
  }
  if (!at.path.empty())
    described["path"] = at.path;
  if (!at.suggestion.empty())
    described["suggestion"] = at.suggestion;
  if (severity == "error")
    described["reason"] = at.reason.empty() ? error_reason::invalid_definition : at.reason;
  return described;
}

} // namespace tutti::ctl
