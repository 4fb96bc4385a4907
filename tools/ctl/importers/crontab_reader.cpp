#include "tools/ctl/importers/crontab_reader.hpp"

#include "runtime/base/error.hpp"
#include "runtime/base/text.hpp"
#include "runtime/dsl/yaml_text.hpp"

#include <algorithm>
#include <array>
#include <utility>

// Parses a crontab into entries, each with its schedule, command, standard input and the variables
// that are set above it. A line whose meaning a Tutti schedule would change, such as `@reboot`, a
// random time, or a day that must match two fields, becomes an error with a remedy. It is never
// approximated, because the job would then run at other times.
namespace tutti::ctl {

namespace {

constexpr std::size_t crontab_variables_max = 200;

/// Text that was copied from a web page has no-break spaces.
std::string_view without_leading_blanks(std::string_view text) {
  constexpr std::string_view no_break_space = "\u00A0";
  for (;;) {
    text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
    if (!text.starts_with(no_break_space))
      return text;
    text.remove_prefix(no_break_space.size());
  }
}

std::string_view take_crontab_field(std::string_view& rest) {
  const auto field = rest.substr(0, std::min(rest.find_first_of(" \t"), rest.find("\u00A0")));
  rest = without_leading_blanks(rest.substr(field.size()));
  return field;
}

std::string_view without_matching_quotes(std::string_view text) {
  const auto is_quoted = text.size() >= 2 && (text.front() == '"' || text.front() == '\'')
                         && text.back() == text.front();
  return is_quoted ? text.substr(1, text.size() - 2) : text;
}

/// False if the line is not `NAME = VALUE`. Cron does not expand the value.
bool read_crontab_variable(std::string_view line, ordered_map<std::string>& variables) {
  const auto equals = line.find('=');
  const auto name = without_matching_quotes(trimmed(line.substr(0, equals)));
  if (equals == std::string_view::npos || name.empty()
      || name.find_first_of(" \t*@") != std::string_view::npos)
    return false;
  variables.set(std::string{name},
                std::string{without_matching_quotes(trimmed(line.substr(equals + 1)))});
  return true;
}

bool is_every_day(std::string_view field) {
  return field == "*" || field == "*/1";
}

/// Whether the text after five fields starts with a sixth, such as `*`, `?`, `1-5` or `MON-FRI`,
/// instead of a user or a command.
bool starts_with_time_field(std::string_view rest) {
  std::string field{take_crontab_field(rest)};
  // A user or a program can be named `mon`.
  if (field.size() > 3)
    field = upper(field);
  for (const auto* day : {"SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"})
    if (const auto at = field.find(day); at != std::string::npos)
      field.replace(at, 3, "0");
  return field.find_first_of("*?0123456789") == 0
         && field.find_first_not_of("*?0123456789,-/#L") == std::string::npos;
}

result<std::string> take_crontab_schedule(std::string_view& rest) {
  if (rest.starts_with('@')) {
    std::string word{take_crontab_field(rest)};
    if (lower(word) == "@reboot")
      return bad_request("@reboot has no equivalent; start the command from a systemd unit");
    return word;
  }
  if (!rest.starts_with('*') && !is_digit(rest.front()))
    return bad_request("expected five time fields and a command, or NAME=VALUE");
  std::array<std::string, 5> fields;
  for (auto& field : fields)
    field = take_crontab_field(rest);
  if (starts_with_time_field(rest))
    return bad_request("found more than five time fields; remove the field for seconds or years");
  const auto& [minute, hour, day, month, weekday] = fields;
  // With both fields restricted, cron runs on days that match either one. But if one starts with
  // `*`, as `*/2` does, both must match, which a schedule cannot express.
  if (!is_every_day(day) && !is_every_day(weekday)
      && (day.starts_with('*') || weekday.starts_with('*')))
    return bad_request("cron runs this line only on days that match both [" + day + "] and ["
                       + weekday
                       + "], and a schedule would run on either; keep one of them, and test the "
                         "other in an if");
  auto schedule = minute + " " + hour + " " + day + " " + month + " " + weekday;
  if (schedule.find('~') != std::string::npos)
    return bad_request("[" + schedule + "] has a random time; choose a time");
  return schedule;
}

/// The first `%` ends the command, and each further one is a line break. `\%` is a percent sign.
void split_crontab_command(std::string_view text, crontab_entry& entry) {
  auto* target = &entry.command;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '\\' && at + 1 < text.size()) {
      const auto escaped = text[++at];
      target->append(escaped == '%' ? "" : "\\").push_back(escaped);
    } else if (text[at] != '%') {
      target->push_back(text[at]);
    } else if (std::exchange(target, &entry.input) == &entry.input) {
      target->push_back('\n');
    }
  }
  if (!entry.input.empty() && !entry.input.ends_with('\n'))
    entry.input += '\n';
}

status read_crontab_entry(std::string_view rest, bool system, crontab_entry& entry) {
  // In cronie, a leading dash only turns off the line in the system log.
  if (rest.size() > 1 && rest.starts_with('-'))
    rest.remove_prefix(1);
  entry.schedule = TUTTI_TRY(take_crontab_schedule(rest));
  if (system)
    entry.user = take_crontab_field(rest);
  // Cronie's option to send mail only after a failure.
  if (rest.starts_with("-n "))
    take_crontab_field(rest);
  split_crontab_command(rest, entry);
  if (trimmed(entry.command).empty())
    return bad_request(system ? "expected five time fields, a user and a command"
                              : "expected five time fields and a command");
  return unit{};
}

/// Ends at LF, CRLF or CR.
std::string_view take_crontab_line(std::string_view& text) {
  const auto line = text.substr(0, text.find_first_of("\r\n"));
  text.remove_prefix(line.size());
  text.remove_prefix(text.starts_with("\r\n") ? 2 : std::min<std::size_t>(1, text.size()));
  return trimmed(without_leading_blanks(line));
}

} // namespace

crontab read_crontab(std::string_view text, bool system) {
  crontab out;
  const auto reject = [&](std::size_t line, std::string message) {
    out.errors.push_back({.line = line, .column = 1, .path = {}, .message = std::move(message)});
  };
  if (text.find('\0') != std::string_view::npos) {
    reject(1, "the file is not text, or is saved as UTF-16; save it as UTF-8");
    return out;
  }
  ordered_map<std::string> variables;
  std::string_view comment;
  text = dsl::yaml_text{text}.text();
  for (std::size_t number = 1; !text.empty(); ++number) {
    const auto line = take_crontab_line(text);
    const auto is_text = !dsl::yaml_text{line}.first_bad_byte();
    const auto above = std::exchange(comment, {});
    // The crontabs of Debian have a comment that names the columns.
    if (line.starts_with('#') && is_text && line.find("dom mon dow") == std::string_view::npos)
      comment = trimmed(line, "# \t");
    if (line.empty() || line.starts_with('#'))
      continue;
    if (!is_text) {
      reject(number, "the line is not plain UTF-8 text; save the file as UTF-8");
    } else if (variables.size() > crontab_variables_max) {
      reject(number, "the crontab sets more than 200 variables; the rest is not read");
      break;
    } else if (!read_crontab_variable(line, variables)) {
      crontab_entry entry{.line = number, .comment = std::string{above}, .variables = variables};
      if (const auto ok = read_crontab_entry(line, system, entry); ok)
        out.entries.push_back(std::move(entry));
      else
        reject(number, ok.error().message);
    }
  }
  return out;
}

} // namespace tutti::ctl
