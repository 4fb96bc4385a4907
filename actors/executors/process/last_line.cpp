#include "actors/executors/process/last_line.hpp"

#include "runtime/base/error_excerpt.hpp"
#include "runtime/base/log_line.hpp"

#include <algorithm>

namespace tutti::worker {

namespace {

constexpr std::size_t tail_max = excerpt_input_bytes_max;
constexpr std::string_view blanks = " \t\r\n\v\f";

std::string cleaned(std::string_view line) {
  return printable_line(line, last_line::text_max);
}

} // namespace

void last_line::feed(std::string_view bytes) {
  if (bytes.size() > tail_max)
    bytes.remove_prefix(bytes.size() - tail_max);
  tail_ += bytes;
  // Only now and then, so that many small pieces cost little.
  if (tail_.size() > 2 * tail_max)
    tail_.erase(0, tail_.size() - tail_max);
}

std::string last_line::text() const {
  const auto plain = without_color_codes(tail_);
  std::string_view rest{plain};
  rest = rest.substr(0, rest.find_last_not_of(blanks) + 1);
  const auto end = rest.find_last_of("\r\n");
  if (end != std::string_view::npos)
    rest.remove_prefix(end + 1);
  const auto begin = rest.find_first_not_of(blanks);
  return begin == std::string_view::npos ? std::string{} : cleaned(rest.substr(begin));
}

std::string last_line::lines(std::size_t count) const {
  std::string out;
  const auto plain = without_color_codes(tail_);
  std::string_view rest{plain};
  for (; count > 0; --count) {
    rest = rest.substr(0, rest.find_last_not_of(blanks) + 1);
    if (rest.empty())
      break;
    const auto begin = rest.find_last_of("\r\n") + 1;
    out.insert(0, cleaned(rest.substr(begin)) + (out.empty() ? "" : "\n"));
    rest = rest.substr(0, begin);
  }
  return out;
}

} // namespace tutti::worker
