package tutti;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.gson.JsonParser;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.MonthDay;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.time.Period;
import java.time.Year;
import java.time.YearMonth;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Random;
import org.junit.jupiter.api.Test;

class JsonTest {
  record Times(LocalDate date, LocalTime time, LocalDateTime local, OffsetTime offsetTime, OffsetDateTime offset, ZonedDateTime zoned,
      Instant instant, Duration duration, Period period, Year year, YearMonth month, MonthDay day, ZoneId zone, ZoneOffset zoneOffset) {
    static Times of(ZonedDateTime at, Duration duration) {
      return new Times(at.toLocalDate(), at.toLocalTime(), at.toLocalDateTime(), at.toOffsetDateTime().toOffsetTime(), at.toOffsetDateTime(), at,
          at.toInstant(), duration, Period.ofDays(at.getDayOfYear()), Year.from(at), YearMonth.from(at), MonthDay.from(at), at.getZone(),
          at.getOffset());
    }
  }

  record Counts(OptionalInt small, OptionalLong large, OptionalDouble ratio, Optional<LocalDate> day) {}

  record Nested(Counts counts, Optional<List<Counts>> more, Map<LocalDate, Optional<String>> notes) {}

  private static <R extends Record> R read(String json, Class<R> type) {
    return Json.toRecord(JsonParser.parseString(json).getAsJsonObject(), type);
  }

  @Test
  void timesAreIsoStrings() {
    var times = Times.of(ZonedDateTime.of(2026, 1, 5, 6, 30, 0, 0, ZoneId.of("Europe/Berlin")), Duration.ofMillis(90_500));
    assertEquals(JsonParser.parseString("""
        {"date": "2026-01-05", "time": "06:30:00", "local": "2026-01-05T06:30:00", "offsetTime": "06:30:00+01:00",
         "offset": "2026-01-05T06:30:00+01:00", "zoned": "2026-01-05T06:30:00+01:00[Europe/Berlin]", "instant": "2026-01-05T05:30:00Z",
         "duration": 90.5, "period": "P5D", "year": "2026", "month": "2026-01", "day": "--01-05", "zone": "Europe/Berlin", "zoneOffset": "+01:00"}
        """), Json.GSON.toJsonTree(times));
  }

  record Dates(java.util.Date at, java.sql.Timestamp stamp, java.sql.Date day, java.sql.Time time) {}

  @Test
  void jdbcDatesKeepTheirInstantAndPrecision() {
    var at = Instant.parse("2026-01-05T06:30:00.123456789Z");
    var dates = new Dates(java.util.Date.from(at), java.sql.Timestamp.from(at), java.sql.Date.valueOf("2026-01-05"),
        new java.sql.Time(java.sql.Time.valueOf("06:30:00").getTime() + 5));
    assertEquals(JsonParser.parseString("""
        {"at": "2026-01-05T06:30:00.123Z", "stamp": "2026-01-05T06:30:00.123456789Z", "day": "2026-01-05", "time": "06:30:00.005"}
        """), Json.GSON.toJsonTree(dates));
    assertEquals(dates, read(Json.GSON.toJson(dates), Dates.class));
    assertEquals(dates.day(), read(new com.google.gson.Gson().toJson(dates), Dates.class).day());
  }

  @Test
  void timesAreReadBackUnchanged() {
    var random = new Random(1);
    List<String> zones = ZoneId.getAvailableZoneIds().stream().sorted().toList();
    for (int i = 0; i < 500; i++) {
      int nanos = random.nextBoolean() ? 0 : random.nextInt(1_000_000_000);
      var at = Instant.ofEpochSecond(random.nextLong(4_000_000_000L), nanos).atZone(ZoneId.of(zones.get(random.nextInt(zones.size()))));
      var times = Times.of(at, Duration.ofSeconds(random.nextInt() >> random.nextInt(32), nanos >> random.nextInt(32)));
      assertEquals(times, read(Json.GSON.toJson(times), Times.class));
    }
  }

  @Test
  void missingOptionalValuesAreEmptyAtAnyDepth() {
    var empty = new Counts(OptionalInt.empty(), OptionalLong.empty(), OptionalDouble.empty(), Optional.empty());
    var day = LocalDate.of(2026, 1, 5);
    var full = new Counts(OptionalInt.of(1), OptionalLong.of(Long.MAX_VALUE), OptionalDouble.of(0.5), Optional.of(day));
    assertEquals("{}", Json.GSON.toJson(empty));
    for (var value : List.of(new Nested(empty, Optional.empty(), Map.of()),
        new Nested(full, Optional.of(List.of(empty, full)), Map.of(day, Optional.of("a"))))) {
      assertEquals(value, read(Json.GSON.toJson(value), Nested.class));
    }
  }

  @Test
  void datesHaveOtherFormsButAreNotGuessed() {
    for (String day : List.of("20260105", "\"20260105\"", "{\"year\": 2026, \"month\": 1, \"day\": 5}")) {
      assertEquals(Optional.of(LocalDate.of(2026, 1, 5)), read("{\"day\": " + day + "}", Counts.class).day());
    }
    for (String day : List.of("\"2026-02-30\"", "\"01/05/2026\"", "\"2026-01-05T06:30:00\"", "true", "[]", "\"\"")) {
      assertTrue(assertThrows(NonRetryableException.class, () -> read("{\"day\": " + day + "}", Counts.class)).getMessage().contains("'day'"));
    }
    assertThrows(NonRetryableException.class, () -> read("{\"counts\": {\"large\": 1.5}, \"notes\": {}}", Nested.class));
  }
}
