package tutti;

import com.google.gson.JsonObject;
import java.time.Duration;

/** The retry policy of a step, like {@code retry} in YAML. It is immutable. Delays are rounded up to seconds, and apply to all kinds of failure. */
public final class Retry {
  private final JsonObject fields;

  private Retry(JsonObject fields) {
    this.fields = fields;
  }

  /** A policy with this number of retries after an error. */
  public static Retry errors(int limit) {
    return new Retry(Json.object("errors", limit));
  }

  /** A policy with this number of retries for all kinds of failure together. */
  public static Retry total(int limit) {
    return new Retry(Json.object("total", limit));
  }

  /** Sets the number of retries after a platform failure, such as the loss of a node. The default is 10. */
  public Retry platform(int limit) {
    return with("platform", limit);
  }

  /** Sets the number of retries after a timeout. The default is 0. */
  public Retry timeouts(int limit) {
    return with("timeouts", limit);
  }

  /** Sets a fixed delay before each retry. */
  public Retry backoff(Duration delay) {
    return with("backoff", seconds(delay));
  }

  /** Sets a delay that starts at {@code first}, and is multiplied by {@code factor} up to {@code most}. */
  public Retry backoff(Duration first, int factor, Duration most) {
    return with("backoff", Json.object("first", seconds(first), "factor", factor, "most", seconds(most)));
  }

  private Retry with(String name, Object value) {
    JsonObject changed = toJson();
    changed.add(name, Json.GSON.toJsonTree(value));
    return new Retry(changed);
  }

  JsonObject toJson() {
    return fields.deepCopy();
  }

  static long seconds(Duration duration) {
    return duration.plusMillis(999).toSeconds();
  }
}
