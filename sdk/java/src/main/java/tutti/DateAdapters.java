package tutti;

import com.google.gson.Gson;
import com.google.gson.JsonPrimitive;
import com.google.gson.TypeAdapter;
import com.google.gson.TypeAdapterFactory;
import com.google.gson.reflect.TypeToken;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonWriter;
import java.io.IOException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.Date;

/** {@code java.util.Date} and its JDBC subclasses, in the forms of the matching types of java.time. */
final class DateAdapters implements TypeAdapterFactory {
  @Override
  @SuppressWarnings("unchecked")
  public <T> TypeAdapter<T> create(Gson gson, TypeToken<T> token) {
    if (!Date.class.isAssignableFrom(token.getRawType())) {
      return null;
    }
    return (TypeAdapter<T>) new DateAdapter(gson, token.getRawType(), (TypeAdapter<Date>) gson.getDelegateAdapter(this, token)).nullSafe();
  }

  /** A class of its own, so that a program without dates does not need the module java.sql. */
  private static final class DateAdapter extends TypeAdapter<Date> {
    private final Gson gson;
    private final Class<?> type;
    private final TypeAdapter<Date> earlierForm;

    DateAdapter(Gson gson, Class<?> type, TypeAdapter<Date> earlierForm) {
      this.gson = gson;
      this.type = type;
      this.earlierForm = earlierForm;
    }

    @Override
    public void write(JsonWriter out, Date value) throws IOException {
      if (value instanceof java.sql.Date date) {
        gson.toJson(date.toLocalDate(), LocalDate.class, out);
      } else if (value instanceof java.sql.Time time) {
        gson.toJson(time.toLocalTime().withNano(Math.floorMod(time.getTime(), 1000) * 1_000_000), LocalTime.class, out);
      } else {
        gson.toJson(value.toInstant(), Instant.class, out);
      }
    }

    @Override
    public Date read(JsonReader in) throws IOException {
      var text = new JsonPrimitive(in.nextString());
      if (type == java.sql.Date.class && text.getAsString().matches("\\d{4}-?\\d\\d-?\\d\\d")) {
        return java.sql.Date.valueOf(gson.fromJson(text, LocalDate.class));
      }
      if (type == java.sql.Time.class && text.getAsString().matches("[\\d:.]+")) {
        LocalTime time = gson.fromJson(text, LocalTime.class);
        return new java.sql.Time(time.atDate(LocalDate.EPOCH).atZone(ZoneId.systemDefault()).toInstant().toEpochMilli());
      }
      if (type == java.sql.Timestamp.class && text.getAsString().matches("[\\d-]+T[\\d:.]+(Z|[-+]\\d\\d:\\d\\d)")) {
        return java.sql.Timestamp.from(gson.fromJson(text, Instant.class));
      }
      // Gson reads an ISO 8601 string as a java.util.Date, and also what release 0.3.0 wrote.
      return earlierForm.fromJsonTree(text);
    }
  }
}
