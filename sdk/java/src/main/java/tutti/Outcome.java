package tutti;

import com.google.gson.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;

/** How a step ends other than with plain outputs. Return one of these records from a {@link Worker}, or pass it to {@link StepIo#outputs}. */
public final class Outcome {
  private Outcome() {}

  /**
   * Calls the step again later. Until then it holds no process or worker, and it uses no retry.
   *
   * @param after the delay
   * @param state what the next call reads with {@link Job#state} or {@link StepIo#state}, up to 64 KiB as JSON; may be null
   * @param reason what {@code tutti why} shows in the meantime; may be null
   */
  public record Reschedule(Duration after, Record state, String reason) {
    /** Treats a negative delay as zero. */
    public Reschedule {
      after = after.isNegative() ? Duration.ZERO : after;
    }

    /** The same with the time of the next call. */
    public Reschedule(Instant at, Record state, String reason) {
      this(Duration.between(Instant.now(), at), state, reason);
    }
  }

  /**
   * Skips the step, and with it the steps that depend on it.
   *
   * @param reason for the timeline of the step
   */
  public record Skip(String reason) {}

  /**
   * Succeeds, and skips some downstream steps.
   *
   * @param steps their IDs
   * @param outputs those of this step; may be null
   */
  public record SkipDownstream(List<String> steps, Record outputs) {}

  /** The outputs that report any result of a step. */
  static JsonObject toOutputs(Record result) {
    if (result instanceof Reschedule next) {
      String delay = next.after().toMillis() + "ms";
      return with(null, Json.object("status", "rescheduled", "after", delay, "state", next.state(), "reason", next.reason()));
    }
    if (result instanceof Skip skip) {
      return with(null, Json.object("status", "skipped", "reason", skip.reason()));
    }
    if (result instanceof SkipDownstream branch) {
      return with(branch.outputs(), Json.object("skip_downstream", Objects.requireNonNull(branch.steps())));
    }
    return result == null ? new JsonObject() : Json.GSON.toJsonTree(result).getAsJsonObject();
  }

  private static JsonObject with(Record result, JsonObject outcome) {
    JsonObject outputs = toOutputs(result);
    if (outputs.asMap().put("tutti_outcome", outcome) != null) {
      throw new IllegalArgumentException("the outputs of an outcome cannot be another outcome");
    }
    return outputs;
  }
}
