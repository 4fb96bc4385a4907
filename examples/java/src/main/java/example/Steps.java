package example;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import tutti.StepIo;

/** The programs of the steps. They compute a table of daylight hours for the cities of the time zone database. */
public final class Steps {
  record Cities(List<Double> cities) {}

  record Range(String first, String last) {}

  record Dates(List<String> dates) {}

  record Day(String day, List<Double> cities) {}

  record Partition(String date, long polar_nights, double mean_hours) {}

  record Table(List<String> expected, List<String> filled, List<Double> means) {}

  record Summary(String longest) {}

  private Steps() {}

  /** Runs the step that the argument names. */
  public static void main(String[] args) throws IOException {
    StepIo.outputs(switch (args[0]) {
      case "latitudes" -> latitudes();
      case "days" -> days(StepIo.params(Range.class));
      case "fill" -> fill(StepIo.params(Day.class));
      case "check" -> check(StepIo.params(Table.class));
      default -> throw new IllegalArgumentException("unknown step " + args[0]);
    });
  }

  static Cities latitudes() throws IOException {
    String table = Files.readString(Path.of("/usr/share/zoneinfo/zone.tab"));
    return new Cities(Pattern.compile("^\\w\\w\t([+-])(\\d\\d)(\\d\\d)", Pattern.MULTILINE).matcher(table).results().map(row -> {
      double degrees = Integer.parseInt(row.group(2)) + Integer.parseInt(row.group(3)) / 60.0;
      return Math.round(degrees * 100) / (row.group(1).equals("-") ? -100.0 : 100.0);
    }).toList());
  }

  static Dates days(Range range) {
    return new Dates(LocalDate.parse(range.first()).datesUntil(LocalDate.parse(range.last()).plusDays(1)).map(LocalDate::toString).toList());
  }

  static Partition fill(Day input) {
    double declination = Math.toRadians(-23.44) * Math.cos(2 * Math.PI * (LocalDate.parse(input.day()).getDayOfYear() + 10) / 365);
    double[] hours = input.cities().stream().mapToDouble(latitude -> -Math.tan(Math.toRadians(latitude)) * Math.tan(declination))
        .map(cosine -> 24 / Math.PI * Math.acos(Math.max(-1, Math.min(1, cosine)))).toArray();
    return new Partition(input.day(), Arrays.stream(hours).filter(length -> length == 0).count(), Arrays.stream(hours).average().orElseThrow());
  }

  static Summary check(Table table) {
    if (!table.filled().equals(table.expected())) {
      throw new IllegalStateException("some days are missing");
    }
    double hours = Collections.max(table.means());
    String longest = table.filled().get(table.means().indexOf(hours));
    System.out.printf(Locale.ROOT, "%d days; on average, %s is the longest, with %.1f hours%n", table.filled().size(), longest, hours);
    return new Summary(longest);
  }
}
