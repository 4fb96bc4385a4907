#pragma once

#include "actors/api/api.hpp"

#include <boost/json/value.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

/// Reads and searches the log of an attempt, wherever its executor has stored it.
namespace tutti::http {

/// The bytes of one read.
inline constexpr std::int64_t log_limit_max = 1'048'576;
inline constexpr std::size_t log_find_bytes_max = 500;

/// Errors: not_found if the attempt has no log, or none yet.
result<log_text> read_attempt_log(const api_deps& deps, const engine::views::attempt_brief& attempt,
                                  bool of_stderr, std::int64_t offset, std::int64_t limit);

/// The line without its line break; of a longer one, `bytes_max` around the position `match`.
std::string_view log_excerpt(std::string_view line, std::size_t match, std::size_t bytes_max);

/// Calls `visit(line, offset, time)` until it returns false. A line includes its line break; its
/// time is null if the log has none.
template <class Visit>
void each_log_line(const log_text& piece, Visit visit) {
  const std::string_view all = piece.text;
  const auto& marks = piece.time_marks;
  boost::json::value time;
  for (std::size_t at = 0, mark = 0; at < all.size();) {
    const auto offset = piece.offset + static_cast<std::int64_t>(at);
    for (; mark + 1 < marks.size() && marks[mark] <= offset; mark += 2)
      time = marks[mark + 1];
    const auto end = std::min(all.find('\n', at), all.size() - 1) + 1;
    if (!visit(all.substr(at, end - at), offset, time))
      return;
    at = end;
  }
}

} // namespace tutti::http
