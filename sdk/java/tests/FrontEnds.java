import java.time.Duration;
import java.time.ZoneId;
import java.util.Map;
import java.util.Scanner;
import tutti.*;

/** Pushes the rows of test/fixtures/front_ends.json, which test_front_ends.py passes as lines of an ID and values, separated by tabs. */
public class FrontEnds {
  public static void main(String[] args) {
    Tutti client = Tutti.fromEnvironment();
    var steps = Workflow.named("steps");
    for (var input = new Scanner(System.in); input.hasNextLine(); ) {
      String[] row = input.nextLine().split("\t");
      var own = Workflow.named(row[0]);
      own.noop("nothing");
      switch (row[0].split("_")[0]) {
        case "cron" -> client.push(own.schedule(row[1], ZoneId.of(row[2])));
        case "every" -> client.push(own.field("schedule", Map.of("every", row[1])));
        case "timeout" -> steps.shell(row[0], "true").field("timeout", row[1]);
        case "seconds" -> steps.shell(row[0], "true").timeout(seconds(row[1])).cache(seconds("3600"));
        case "priority" -> steps.shell(row[0], "true").field("priority", Integer.parseInt(row[1]));
        default -> steps.shell(row[0], "true").retry(retry(row));
      }
    }
    client.push(steps);
  }

  private static Duration seconds(String number) {
    return Duration.ofSeconds(Long.parseLong(number));
  }

  /** The values are errors, platform, timeouts, the first delay, its factor and its maximum. A missing one is a dash. */
  private static Retry retry(String[] row) {
    Retry retry = Retry.errors(Integer.parseInt(row[1]));
    retry = row[2].equals("-") ? retry : retry.platform(Integer.parseInt(row[2]));
    retry = row[3].equals("-") ? retry : retry.timeouts(Integer.parseInt(row[3]));
    if (!row[5].equals("-")) {
      return retry.backoff(seconds(row[4]), Integer.parseInt(row[5]), seconds(row[6]));
    }
    return row[4].equals("-") ? retry : retry.backoff(seconds(row[4]));
  }
}
