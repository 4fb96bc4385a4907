#include "tools/ctl/actions/traceback.hpp"

#include "tools/ctl/actions/step_log.hpp"

#include <algorithm>

namespace tutti::ctl {

std::string traceback_of(const server_link& link, const run_name& run, const std::string& step_id) {
  constexpr std::size_t log_lines_searched = 80;
  const auto step
    = link.get(run.path() + "/steps/" + client::percent_encode(step_id) + "/attempts/latest");
  if (auto reported = step ? text_of(*step, "traceback") : ""; !reported.empty())
    return reported;
  const auto lines = last_log_lines(link, run, {step_id, "latest", "stderr"}, log_lines_searched);
  std::string traceback;
  for (auto line = std::find(lines.begin(), lines.end(), "Traceback (most recent call last):");
       line != lines.end(); ++line)
    traceback += *line + "\n";
  return traceback;
}

std::string indented_lines(std::string_view text, std::string_view prefix) {
  std::string lines;
  while (!text.empty()) {
    const auto line = text.substr(0, text.find('\n'));
    lines.append(prefix).append(printable(line)).append("\n");
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
  return lines;
}

} // namespace tutti::ctl
