import java.nio.file.Path;
import java.time.Duration;
import tutti.Jar;
import tutti.Outcome;
import tutti.StepIo;
import tutti.Tutti;
import tutti.Type;
import tutti.Workflow;

/** A JAR step that reschedules itself once. With the path of the library as its argument, it runs that step in a workflow. */
public class Sensor {
  record Seen(String file, long size) {}

  private static final Seen STATE = new Seen("${a} \u00e4 \ud83d\ude00\n", Long.MAX_VALUE);

  record Result(boolean unchanged) {}

  public static void main(String[] args) throws Exception {
    if (args.length == 0) {
      StepIo.outputs(StepIo.state(Seen.class).<Record>map(state -> new Result(state.equals(STATE)))
          .orElse(new Outcome.Reschedule(Duration.ZERO, STATE, null)));
      return;
    }
    var workflow = Workflow.named("sensor");
    // The JVM decodes variables by its locale.
    var program = Jar.of(Path.of("sensor.jar")).mainClass("Sensor").classpath(Path.of(args[0])).jvmArgs("-Dfile.encoding=US-ASCII");
    var unchanged = workflow.jar("poll", program).output("unchanged", Type.BOOLEAN);
    System.out.println(Tutti.fromEnvironment().push(workflow).start().await(Duration.ofMinutes(3)).get(unchanged));
  }
}
