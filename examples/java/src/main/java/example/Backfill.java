package example;

import java.time.Duration;
import java.util.List;
import tutti.Argument;
import tutti.Jar;
import tutti.Run;
import tutti.Task;
import tutti.Tutti;
import tutti.Type;
import tutti.Value;
import tutti.Workflow;

/**
 * A backfill with one step for each day: the Java form of examples/python/backfill.py. The steps are in {@link Steps}.
 *
 * <pre>
 * mvn package
 * java -jar target/backfill.jar 2021-06-10 2021-06-30
 * </pre>
 */
public final class Backfill {
  private Backfill() {}

  private static Jar program(String step) {
    return Jar.of(Steps.class).args(Value.of(step)).jvmArgs("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC");
  }

  /** Pushes the workflow and runs it, for the given first and last day or for a year. */
  public static void main(String[] args) {
    if (args.length != 0 && args.length != 2) {
      System.err.println("usage: java -jar backfill.jar [FIRST LAST]");
      System.exit(2);
    }
    var workflow = Workflow.named("daylight-java");
    var first = workflow.param("first", "2021-01-01");
    var last = workflow.param("last", "2022-01-01");

    Value<List<Double>> cities = workflow.jar("latitudes", program("latitudes")).output("cities", Type.DOUBLES);
    Value<List<String>> dates = workflow.jar("days", program("days")).output("dates", Type.STRINGS);
    var loop = workflow.foreach("each_day", "day", dates, (body, day) ->
        body.jar("fill", program("fill")).param("cities", cities).retries(2, Duration.ofSeconds(10))).concurrency(4);
    Task check = workflow.jar("check", program("check"))
        .param("expected", dates)
        .param("filled", loop.collect(fill -> fill.output("date", Type.STRING)))
        .param("means", loop.collect(fill -> fill.output("mean_hours", Type.DOUBLE)));
    workflow.result("result", check.output("longest", Type.STRING));

    Argument[] range = args.length == 0 ? new Argument[0] : new Argument[] {first.set(args[0]), last.set(args[1])};
    Run run = Tutti.fromEnvironment().push(workflow).start(range).await();
    System.out.print(run.logs(check.id()));
  }
}
