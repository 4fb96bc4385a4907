package tutti;

import com.google.gson.JsonObject;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** One real server for all tests, from the directory TUTTI_BIN. */
final class TestNode {
  static final Duration TIMEOUT = Duration.ofMinutes(3);
  static final String URL = start();
  static final Tutti CLIENT = Tutti.builder().servers(URL).user("ana").build();

  private TestNode() {}

  static Run run(Workflow workflow, Argument... arguments) {
    return CLIENT.push(workflow).start(arguments).await(TIMEOUT);
  }

  static Map<String, String> statuses(String workflowId, Run run) {
    var transport = new Transport(new Settings(List.of(URL), null, null, Map.of()), "ana", null, Duration.ZERO);
    JsonObject progress = transport.get(Transport.path("workflows", workflowId, "instances", run.instanceId(), "runs", run.runId(), "progress"));
    return Json.objects(progress, "steps").stream()
        .collect(Collectors.toMap(step -> Json.string(step, "step_id"), step -> Json.string(step, "status")));
  }

  private static String start() {
    try {
      Path data = Files.createTempDirectory("tutti-java");
      Path program = Path.of(System.getenv().getOrDefault("TUTTI_BIN", "../../build/dev/bin"), "tuttid");
      var builder = new ProcessBuilder(program.toString(), "--data", data.resolve("data").toString(), "--http", "127.0.0.1:0");
      builder.environment().keySet().removeIf(name -> name.startsWith("TUTTI_"));
      Process process = builder.redirectError(data.resolve("log").toFile()).start();
      Runtime.getRuntime().addShutdownHook(new Thread(() -> stop(process, data)));
      String ready = process.inputReader().readLine();
      if (ready == null) {
        throw new IllegalStateException(Files.readString(data.resolve("log")));
      }
      return "http://" + ready.split(" ")[1].substring("http=".length());
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  private static void stop(Process process, Path data) {
    process.destroyForcibly().onExit().join();
    try (Stream<Path> files = Files.walk(data)) {
      files.sorted(Collections.reverseOrder()).map(Path::toFile).forEach(File::delete);
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }
}
