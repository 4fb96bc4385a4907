#include "runtime/model/time_trigger_date.hpp"

#include <doctest/doctest.h>

using namespace tutti::model;

namespace {

constexpr std::int64_t hour_ms = 3'600'000;

std::int64_t time_of(const std::string& text) {
  return parse_trigger_date(text, date_reading::exact).value_or(-1);
}

} // namespace

TEST_CASE("an interval may start in the afternoon, and 12 is midnight") {
  CHECK(time_of("01-01-1970 13:00:00.000UTC") == 13 * hour_ms);
  CHECK(time_of("01-01-1970 00:00:00.000UTC") == 0);
  CHECK(time_of("01-01-1970 12:00:00.000UTC") == 0);
  CHECK(time_of("01-01-1970 24:00:00.000UTC") == -1);
}

TEST_CASE("the start of an interval is read as it was written, at each hour") {
  for (std::int64_t time = 1; time < 24 * hour_ms; time += hour_ms)
    CHECK(time_of(trigger_date_text(time)) == time);
}
