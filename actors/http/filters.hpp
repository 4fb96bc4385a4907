#pragma once

#include "actors/http/message.hpp"
#include "runtime/views/survey/survey.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tutti::http {

/// Epoch ms or seconds, or an ISO 8601 date or time, which is in UTC unless it has an offset.
std::optional<engine::time_ms> parse_instant(std::string_view text);

/// Reads the filters of a list from a query. An empty value is the same as none. The first mistake
/// is kept for `check`; values that were read have no meaning then.
class filter_reader {
public:
  filter_reader(const request& asked, engine::time_ms now) : asked_(asked), now_(now) {}

  std::string text(std::string_view name);
  /// Each value of a name that may be repeated.
  std::vector<std::string> values(std::string_view name);
  /// In lower case; commas and repeating the name both make a list.
  std::vector<std::string> words(std::string_view name);
  /// The filter `project`: the name of a project, or empty.
  std::string project();
  bool flag(std::string_view name);
  std::int64_t number(std::string_view name, std::int64_t fallback, std::int64_t least,
                      std::int64_t most);
  std::int64_t duration(std::string_view name, std::int64_t fallback_ms);
  /// Epoch ms, an ISO 8601 date or time, or a duration before now (after now if `ahead`).
  engine::time_ms time(std::string_view name, engine::time_ms fallback, bool ahead = false);

  /// `workflow`, `q`, `owner`, `tag`, `first`, `id_prefix` and `production`.
  engine::views::survey::query workflows(std::int64_t first = 50, std::int64_t first_max = 200);
  void add_statuses(engine::views::survey::query& to, bool of_workflows = false);
  /// `since` and `until`.
  void add_times(engine::views::survey::query& to, std::int64_t default_span_ms = 0);

  void refuse(std::string_view name, std::string_view value, std::string_view expected);

  /// The first mistake, or else a name that was neither read nor is `ignored`.
  status check(const std::vector<std::string_view>& ignored = {}) const;

private:
  const request& asked_;
  engine::time_ms now_;
  std::vector<std::string_view> known_;
  std::optional<error> mistake_;
};

/// Nothing for a summary. With `all=true`, the route has pages instead.
std::optional<std::string> cursor_of_all(filter_reader& filters);

} // namespace tutti::http
