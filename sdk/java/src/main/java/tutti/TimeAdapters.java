package tutti;

import com.google.gson.Gson;
import com.google.gson.JsonSyntaxException;
import com.google.gson.TypeAdapter;
import com.google.gson.TypeAdapterFactory;
import com.google.gson.reflect.TypeToken;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import com.google.gson.stream.JsonWriter;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.time.DateTimeException;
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
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.function.Function;

/** The types of java.time in the forms of the Python SDK: a duration is a number of seconds, and the others are ISO 8601 strings. */
final class TimeAdapters implements TypeAdapterFactory {
  private record Form<T>(Class<T> type, Function<T, Object> writer, Function<String, T> reader) {}

  private static final List<Form<?>> FORMS = List.of(
      new Form<>(LocalDate.class, LocalDate::toString, TimeAdapters::date),
      new Form<>(LocalTime.class, DateTimeFormatter.ISO_LOCAL_TIME::format, LocalTime::parse),
      new Form<>(LocalDateTime.class, DateTimeFormatter.ISO_LOCAL_DATE_TIME::format, LocalDateTime::parse),
      new Form<>(OffsetTime.class, DateTimeFormatter.ISO_OFFSET_TIME::format, OffsetTime::parse),
      new Form<>(OffsetDateTime.class, DateTimeFormatter.ISO_OFFSET_DATE_TIME::format, text -> ZonedDateTime.parse(text).toOffsetDateTime()),
      new Form<>(ZonedDateTime.class, DateTimeFormatter.ISO_ZONED_DATE_TIME::format, ZonedDateTime::parse),
      new Form<>(Instant.class, Instant::toString, text -> ZonedDateTime.parse(text).toInstant()),
      new Form<>(Duration.class, TimeAdapters::seconds, TimeAdapters::duration),
      new Form<>(Period.class, Period::toString, Period::parse),
      new Form<>(Year.class, Year::toString, Year::parse),
      new Form<>(YearMonth.class, YearMonth::toString, YearMonth::parse),
      new Form<>(MonthDay.class, MonthDay::toString, MonthDay::parse),
      new Form<>(ZoneOffset.class, ZoneOffset::getId, ZoneOffset::of),
      new Form<>(ZoneId.class, ZoneId::getId, ZoneId::of));

  /** The built-in dates have the form 20260105. */
  private static LocalDate date(String text) {
    return LocalDate.parse(text, text.matches("\\d{8}") ? DateTimeFormatter.BASIC_ISO_DATE : DateTimeFormatter.ISO_LOCAL_DATE);
  }

  private static Number seconds(Duration duration) {
    BigDecimal whole = BigDecimal.valueOf(duration.getSeconds());
    return duration.getNano() == 0 ? whole : whole.add(BigDecimal.valueOf(duration.getNano(), 9)).stripTrailingZeros();
  }

  private static Duration duration(String text) {
    if (!text.matches("-?\\d{1,19}(\\.\\d{1,30})?([eE][-+]?\\d{1,2})?")) {
      return Duration.parse(text);
    }
    return Duration.parse("PT" + new BigDecimal(text).setScale(9, RoundingMode.HALF_EVEN).toPlainString() + "S");
  }

  @Override
  @SuppressWarnings("unchecked")
  public <T> TypeAdapter<T> create(Gson gson, TypeToken<T> token) {
    return FORMS.stream().filter(form -> form.type.isAssignableFrom(token.getRawType())).findFirst()
        .map(form -> adapter((Form<T>) form, gson, token).nullSafe()).orElse(null);
  }

  private <T> TypeAdapter<T> adapter(Form<T> form, Gson gson, TypeToken<T> token) {
    return new TypeAdapter<>() {
      @Override
      public void write(JsonWriter out, T value) throws IOException {
        Object written = form.writer.apply(value);
        if (written instanceof Number number) {
          out.value(number);
        } else {
          out.value((String) written);
        }
      }

      @Override
      public T read(JsonReader in) throws IOException {
        if (in.peek() == JsonToken.BEGIN_OBJECT) { // Release 0.3.0 wrote the fields of the Java class.
          return gson.getDelegateAdapter(TimeAdapters.this, token).read(in);
        }
        try {
          return form.reader.apply(in.nextString());
        } catch (DateTimeException error) {
          throw new JsonSyntaxException(error);
        }
      }
    };
  }
}
