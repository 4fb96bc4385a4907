package tutti;

import com.google.gson.JsonParser;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;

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
  public static <R extends Record> Optional<R> state(Class<R> type) throws IOException {
    return Optional.ofNullable(Json.GSON.fromJson(utf8Variable("TUTTI_CALL_STATE"), type));
  }

  /** The JVM decodes variables in the encoding of its locale, which need not be UTF-8. */
  private static String utf8Variable(String name) throws IOException {
    String value = System.getenv(name);
    if (value == null || StandardCharsets.US_ASCII.newEncoder().canEncode(value)) {
      return value;
    }
    String all = new String(Files.readAllBytes(Path.of("/proc/self/environ")), StandardCharsets.UTF_8);
    return Stream.of(all.split("\0")).filter(entry -> entry.startsWith(name + "=")).findFirst().orElseThrow().substring(name.length() + 1);
  }

  private static Path file(String variable) {
    String path = System.getenv(variable);
    if (path == null) {
      throw new TuttiException("this program is not running as a step: " + variable + " is not set");
    }
    return Path.of(path);
  }
}
