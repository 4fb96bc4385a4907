#include "actors/http/filters.hpp"

#include "runtime/base/duration.hpp"
#include "runtime/base/text.hpp"
#include "runtime/model/projects/project.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>

// Reads the query parameters of list routes: flags, numbers, durations, times, statuses, and the
// common workflow filters. A handler reads all its parameters without checking each, and then calls
// `check`, which returns the first mistake. The reader remembers the names that were read, so
// `check` can also reject all others: a misspelled filter must not silently return an unfiltered
// list.
namespace tutti::http {

namespace {

using engine::views::survey::far_future_ms;

std::optional<std::int64_t> filter_number(std::string_view text) {
  std::int64_t n = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), n);
  if (read.ec != std::errc{} || read.ptr != text.data() + text.size())
    return std::nullopt;
  return n;
}

/// Parses a duration with units, such as `90s`, `15min` or `1h30m`, into milliseconds.
std::optional<std::int64_t> filter_duration(std::string_view text) {
  const auto ms = duration_with_unit_ms(text);
  if (!ms)
    return std::nullopt;
  return std::min(*ms, far_future_ms);
}

/// Takes the fields of an ISO 8601 time from the front of a text.
struct iso_fields {
  std::string_view rest;
  bool valid = true;

  /// Removes the next character if it is one of `any_of`, and returns whether it was.
  bool skip(std::string_view any_of) {
    const auto found = !rest.empty() && any_of.find(rest.front()) != std::string_view::npos;
    rest.remove_prefix(found ? 1 : 0);
    return found;
  }

  /// Reads a number of `width` digits that is at most `most`, after an optional separator.
  std::int64_t take(std::size_t width, std::int64_t most, std::string_view separator = {}) {
    skip(separator);
    valid = valid && digits_at(rest, 0) >= width;
    if (!valid)
      return 0;
    const auto n = *filter_number(rest.substr(0, width));
    rest.remove_prefix(width);
    valid = n <= most;
    return n;
  }

  std::int64_t hours_and_minutes_ms() {
    const auto hours = take(2, 23);
    return (hours * 60 + take(2, 59, ":")) * 60'000;
  }

  /// Reads `18:00[:30[.250]][Z|+01:00]`, and returns the milliseconds since midnight UTC.
  std::int64_t time_of_day_ms() {
    auto ms = hours_and_minutes_ms();
    ms += skip(":") ? take(2, 59) * 1000 : 0;
    if (skip("."))
      for (std::int64_t weight = 100; valid && digits_at(rest, 0) > 0; weight /= 10)
        ms += take(1, 9) * weight;
    // A plus sign that was not encoded arrives as a blank.
    if (skip("+ "))
      return ms - hours_and_minutes_ms();
    if (skip("-"))
      return ms + hours_and_minutes_ms();
    skip("Zz");
    return ms;
  }
};

} // namespace

std::optional<engine::time_ms> parse_instant(std::string_view text) {
  if (constexpr std::string_view zone = " UTC"; text.ends_with(zone)) // as the CLI prints times
    text.remove_suffix(zone.size());
  // A number is milliseconds, with two exceptions: eight digits are a date such as 20260131, and
  // ten digits are seconds, as `date +%s` prints them.
  if (const auto n = filter_number(text); n && text.size() != 8)
    return *n < 0 ? std::nullopt : std::optional{text.size() == 10 ? *n * 1000 : *n};
  iso_fields in{text};
  const std::chrono::year_month_day day{
    std::chrono::year{static_cast<int>(in.take(4, 9999))},
    std::chrono::month{static_cast<unsigned>(in.take(2, 12, "-"))},
    std::chrono::day{static_cast<unsigned>(in.take(2, 31, "-"))}};
  const auto ms = in.skip("Tt ") ? in.time_of_day_ms() : 0;
  if (!in.valid || !in.rest.empty() || !day.ok())
    return std::nullopt;
  return std::chrono::milliseconds{std::chrono::sys_days{day}.time_since_epoch()}.count() + ms;
}

void filter_reader::refuse(std::string_view name, std::string_view value,
                           std::string_view expected) {
  if (!mistake_)
    mistake_ = bad_request(std::string{name} + " is [" + std::string{value} + "], expected "
                           + std::string{expected});
}

std::string filter_reader::text(std::string_view name) {
  known_.push_back(name);
  std::string out;
  for (const auto& [key, value] : asked_.query) {
    if (key != name || value.empty())
      continue;
    if (!out.empty() && out != value)
      refuse(name, out.append("] and [").append(value), "one value");
    out = value;
  }
  return out;
}

std::vector<std::string> filter_reader::values(std::string_view name) {
  known_.push_back(name);
  std::vector<std::string> out;
  for (const auto& [key, value] : asked_.query)
    if (key == name && !value.empty())
      out.push_back(value);
  return out;
}

std::vector<std::string> filter_reader::words(std::string_view name) {
  known_.push_back(name);
  std::vector<std::string> out;
  for (const auto& [key, value] : asked_.query)
    for (std::size_t at = 0; key == name && at < value.size();) {
      const auto end = std::min(value.find(',', at), value.size());
      auto word = lower(trimmed(std::string_view{value}.substr(at, end - at)));
      if (std::ranges::count(out, word) == 0)
        out.push_back(std::move(word));
      at = end + 1;
    }
  return out;
}

bool filter_reader::flag(std::string_view name) {
  const auto value = lower(text(name));
  if (value != "true" && value != "false" && find_value(asked_.query, name))
    refuse(name, value, "true or false");
  return value == "true";
}

std::int64_t filter_reader::number(std::string_view name, std::int64_t fallback, std::int64_t least,
                                   std::int64_t most) {
  const auto value = text(name);
  if (const auto n = filter_number(value); n && least <= *n && *n <= most)
    return *n;
  if (!value.empty())
    refuse(name, value, "a number from " + std::to_string(least) + " to " + std::to_string(most));
  return fallback;
}

std::int64_t filter_reader::duration(std::string_view name, std::int64_t fallback_ms) {
  const auto value = text(name);
  if (value.empty())
    return fallback_ms;
  const auto ms = filter_number(value) ? filter_number(value) : filter_duration(value);
  if (!ms || *ms < 0)
    refuse(name, value, "milliseconds or a duration such as 30s, 15m, 12h or 7d");
  return std::clamp<std::int64_t>(ms.value_or(0), 0, far_future_ms);
}

engine::time_ms filter_reader::time(std::string_view name, engine::time_ms fallback, bool ahead) {
  const auto value = text(name);
  if (filter_number(value).value_or(0) > 0 && value.size() < 10 && value.size() != 8)
    refuse(name, value, "a unit, as in 12h or 12d, or a date: a small number alone is ambiguous");
  auto instant = value.empty() ? fallback : parse_instant(value);
  if (const auto span = instant ? std::nullopt : filter_duration(value))
    instant = ahead ? now_ + *span : now_ - *span;
  if (!instant)
    refuse(name, value,
           "a duration such as 12h, a time such as 2026-12-03 or 2026-12-03T18:00+01:00, or "
           "milliseconds since 1970");
  return std::clamp<engine::time_ms>(instant.value_or(0), 0, far_future_ms);
}

std::string filter_reader::project() {
  auto name = text("project");
  if (!name.empty() && !model::is_project_name_part(name))
    refuse("project", name, "the name of a project");
  else if (!name.empty() && !asked_.environment.empty())
    refuse("project", name, "no project, because an environment is selected");
  return name;
}

engine::views::survey::query filter_reader::workflows(std::int64_t first, std::int64_t first_max) {
  engine::views::survey::query out;
  out.filter
    = {.workflow = text("workflow"), .part = text("q"), .owner = text("owner"), .tag = text("tag")};
  out.filter.environment = asked_.environment;
  out.first = static_cast<std::size_t>(number("first", first, 1, first_max));
  out.filter.prefix = text("id_prefix");
  out.filter.production = flag("production");
  out.now = now_;
  return out;
}

void filter_reader::add_statuses(engine::views::survey::query& to, bool of_workflows) {
  for (const auto& word : words("status")) {
    const auto known = word == "running"  ? model::run_status::in_progress
                       : word == "queued" ? model::run_status::created
                                          : model::parse_run_status(word);
    if (known)
      to.statuses.push_back(*known);
    else if (of_workflows && word == "inactive")
      to.inactive = true;
    else if (of_workflows && word == "off")
      to.off = true;
    else
      refuse("status", word,
             std::string{of_workflows ? "off, paused, inactive, " : ""}
               + "queued, running, succeeded, failed, timed_out or stopped");
  }
}

void filter_reader::add_times(engine::views::survey::query& to, std::int64_t default_span_ms) {
  to.now = now_;
  to.until = time("until", far_future_ms);
  to.since = time("since", default_span_ms == 0 ? 0 : std::min(to.until, now_) - default_span_ms);
  if (to.since > to.until)
    refuse("since", text("since"), "a time before until");
}

status filter_reader::check(const std::vector<std::string_view>& ignored) const {
  if (mistake_)
    return *mistake_;
  // Three names are accepted everywhere: `stale` and `partial` say how to read, and clients add `_`
  // to bypass caches.
  const auto unknown = std::ranges::find_if(asked_.query, [&](const auto& x) {
    return !x.first.empty() && x.first != "stale" && x.first != "partial" && x.first != "_"
           && std::ranges::count(known_, x.first) + std::ranges::count(ignored, x.first) == 0;
  });
  if (unknown == asked_.query.end())
    return unit{};
  std::string names;
  for (const auto name : known_)
    names.append(names.empty() ? "" : ", ").append(name);
  return bad_request("unknown filter [" + unknown->first + "]; this route accepts " + names);
}

std::optional<std::string> cursor_of_all(filter_reader& filters) {
  auto cursor = filters.text("cursor");
  if (filters.flag("all"))
    return cursor;
  if (!cursor.empty())
    filters.refuse("cursor", cursor, "no cursor without all=true");
  return std::nullopt;
}

} // namespace tutti::http
