package tutti;

import com.google.gson.JsonObject;
import java.util.List;

/** How many steps run at a time or start per minute. The steps of a project with the same name share the limit. Immutable. */
public final class Limit {
  final JsonObject fields;
  final List<Value<?>> key;

  private Limit(JsonObject fields, List<Value<?>> key) {
    this.fields = fields;
    this.key = key;
  }

  /** A limit that still needs {@link #concurrency}, {@link #perMinute} or both. */
  public static Limit named(String name) {
    return new Limit(Json.object("name", name), List.of());
  }

  /** Applies the limit separately to each combination of the values, such as each customer. */
  public Limit key(Value<?>... values) {
    return new Limit(fields, List.of(values));
  }

  /** Sets how many steps run at the same time. */
  public Limit concurrency(int steps) {
    return with("concurrency", steps);
  }

  /** Sets how many attempts start in any 60 seconds. */
  public Limit perMinute(int starts) {
    return with("per_minute", starts);
  }

  private Limit with(String name, int number) {
    JsonObject changed = fields.deepCopy();
    changed.addProperty(name, number);
    return new Limit(changed, key);
  }
}
