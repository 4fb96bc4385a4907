#include "runtime/base/error_excerpt.hpp"

#include "runtime/base/log_line.hpp"

#include <algorithm>
#include <vector>

namespace tutti {

namespace {

/// A program that prints more ordinary lines than this after an error has continued its work.
constexpr int lines_after_error_max = 20;
/// Errors with more ordinary lines between them are unrelated.
constexpr int lines_between_errors_max = 2;

struct output_line {
  std::string_view text{}; ///< without indentation and timestamp
  line_kind kind = line_kind::noise;
  bool is_indented = false;
};

std::string_view without_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(" \t")));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

std::string_view without_timestamp(std::string_view text) {
  const auto end = text.rfind(' ', text.find_first_not_of("0123456789-/:.,+TZ[] "));
  return end != std::string_view::npos && std::ranges::count(text.substr(0, end), ':') >= 2
           ? text.substr(end + 1)
           : text;
}

/// Adds what only the lines before it tell about a line.
std::vector<output_line> classify_output(std::string_view text) {
  std::vector<output_line> lines;
  auto in_traceback = false;
  while (!text.empty()) {
    const auto raw = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(raw.size());
    text.remove_prefix(text.starts_with("\r\n") ? 2 : std::min<std::size_t>(1, text.size()));
    output_line line{.text = without_timestamp(without_blanks(raw)),
                     .kind = classify_line(raw).kind,
                     .is_indented = raw.starts_with(' ') || raw.starts_with('\t')};
    const auto follows_advice = !lines.empty() && lines.back().kind == line_kind::advice;
    if (in_traceback && !line.text.empty())
      line.kind = line.is_indented ? line_kind::noise : line_kind::exception;
    else if (follows_advice && (line.is_indented || line.kind == line_kind::plain))
      line.kind = line_kind::advice;
    // The program that a script has called has printed the cause.
    if (line.text.find("returned non-zero exit status") != std::string_view::npos)
      line.kind = line_kind::summary;
    in_traceback = line.is_indented && (in_traceback || line.text.starts_with("File \""));
    lines.push_back(line);
  }
  return lines;
}

struct stream_excerpt {
  line_kind kind = line_kind::noise; ///< of `error`
  std::string error{};
  std::string last_statement{};
};

bool is_ordinary_line(const output_line& line) {
  return line.kind == line_kind::plain && !line.is_indented;
}

/// The strongest line of the last group of errors. Among equals, the first caused the others,
/// except that a chain of exceptions ends with the one that counts. `lines.size()` if none.
std::size_t find_main_error(const std::vector<output_line>& lines) {
  auto best = lines.size();
  auto best_kind = line_kind::summary;
  auto lines_left = lines_after_error_max;
  for (auto at = lines.size(); at-- > 0 && lines_left >= 0 && best_kind != line_kind::exception;) {
    const auto kind = lines[at].kind;
    if (kind >= best_kind) {
      best = at;
      best_kind = kind;
    }
    if (kind >= line_kind::symptom)
      lines_left = lines_between_errors_max;
    else if (is_ordinary_line(lines[at]))
      --lines_left;
  }
  return best;
}

/// With the next lines, if it announces them or is an exception, whose message can have several.
std::string whole_statement(const std::vector<output_line>& lines, std::size_t at) {
  constexpr std::size_t continuations_max = 2;
  std::string text{lines[at].text};
  for (auto next = at + 1; next < lines.size() && next <= at + continuations_max; ++next) {
    const auto& line = lines[next];
    if (line.kind < line_kind::plain
        || !(text.ends_with(':') || lines[at].kind == line_kind::exception
             || (line.is_indented && line.kind >= line_kind::symptom)))
      break;
    text.append(" ").append(line.text);
  }
  return text;
}

/// `weakest` is the least that counts as a statement in this stream.
stream_excerpt excerpt_of_stream(std::string_view bytes, line_kind weakest) {
  bytes.remove_prefix(bytes.size() - std::min(bytes.size(), excerpt_input_bytes_max));
  const auto text = without_color_codes(bytes);
  const auto lines = classify_output(text);
  stream_excerpt found;
  const auto main = find_main_error(lines);
  if (main < lines.size())
    found = {.kind = lines[main].kind, .error = whole_statement(lines, main)};
  else if (weakest > line_kind::plain)
    return found;
  if (found.kind == line_kind::exception)
    weakest = line_kind::symptom;
  const auto first = found.kind >= line_kind::symptom ? main : 0;
  for (auto at = lines.size(); at-- > first && found.last_statement.empty();)
    if (const auto& line = lines[at]; line.kind >= weakest && line.kind != line_kind::summary
                                      && (!line.is_indented || line.kind >= line_kind::error))
      found.last_statement = whole_statement(lines, at);
  return found;
}

} // namespace

std::string error_excerpt(std::string_view out, std::string_view err) {
  const auto of_out = excerpt_of_stream(out, line_kind::symptom);
  const auto of_err = excerpt_of_stream(err, line_kind::plain);
  const auto& main = of_out.kind > of_err.kind ? of_out : of_err;
  const auto& last = of_err.last_statement.empty() ? main.last_statement : of_err.last_statement;
  if (main.error.find(last) != std::string::npos)
    return printable_line(main.error, excerpt_characters_max);
  if (main.error.empty())
    return printable_line(last, excerpt_characters_max);
  const auto half = excerpt_characters_max / 2;
  const auto [first, second] = main.kind == line_kind::summary ? std::pair{last, main.error}
                                                               : std::pair{main.error, last};
  return printable_line(
    printable_line(first, excerpt_characters_max - std::min(half, second.size())) + " | " + second,
    excerpt_characters_max);
}

std::string failure_headline(const std::string& message, const std::string& excerpt) {
  return message.find(excerpt) != std::string::npos ? message : excerpt + " (" + message + ")";
}

} // namespace tutti
