package tutti;

import com.google.gson.JsonParser;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/** The parameters and outputs of a program that runs as a {@link Scope#jar} step. */
public final class StepIo {
  private StepIo() {}

  /** The parameters of the step and its workflow, by the names of the record's components. Only an {@code Optional} may be missing. */
  public static <R extends Record> R params(Class<R> type) throws IOException {
    return Json.toRecord(JsonParser.parseString(Files.readString(file("TUTTI_PARAMS"))).getAsJsonObject(), type);
  }

  /** Reports the components of a record as the step's outputs, or an {@link Outcome}. */
  public static void outputs(Record outputs) throws IOException {
    Files.writeString(file("TUTTI_OUTPUT"), Json.GSON.toJson(Outcome.toOutputs(outputs)));
  }

  /** The state that the previous call has passed to {@link Outcome.Reschedule}. */
  public static <R extends Record> Optional<R> state(Class<R> type) {
    return Optional.ofNullable(Json.GSON.fromJson(System.getenv("TUTTI_CALL_STATE"), type));
  }

  private static Path file(String variable) {
    String path = System.getenv(variable);
    if (path == null) {
      throw new TuttiException("this program is not running as a step: " + variable + " is not set");
    }
    return Path.of(path);
  }
}
