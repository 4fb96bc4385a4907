package tutti;

import java.time.LocalDate;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The partitions of an input that one run reads, for {@link Workflow#startOn}. The name of the key says its period, such as day or month. */
public final class Window {
  /** Instead of the parameters of a signal: each run depends on all of its events. */
  public static final Map<String, Object> ALL = Collections.unmodifiableMap(new TreeMap<>());

  final Map<String, Object> settings;
  // Both are null unless this is a plain range.
  final Param<?> rangeKey;
  final List<Integer> offsets;

  private Window(Map<String, ?> settings) {
    this(settings, null, null);
  }

  private Window(Map<String, ?> settings, Param<?> rangeKey, List<Integer> offsets) {
    this.settings = new TreeMap<>(settings);
    this.rangeKey = rangeKey;
    this.offsets = offsets;
  }

  /** Reads all partitions in the period of the key. */
  public static Window within(Param<?> key) {
    return new Window(Map.of("within", reference(key, 0)));
  }

  /** Reads a range of offsets from the key, both inclusive: -6 and 0 are the last seven days. */
  public static Window range(Param<?> key, int from, int to) {
    return new Window(Map.of("from", reference(key, from), "to", reference(key, to)), key, List.of(from, to));
  }

  /** Reads from the start of the enclosing "week", "month", "quarter" or "year" up to an offset from the key. */
  public static Window toDate(String period, Param<?> key, int to) {
    return new Window(Map.of("from", period, "to", reference(key, to)));
  }

  /** Returns a window that does not wait for absent partitions. */
  public Window gaps() {
    return with("gaps", true);
  }

  /** Returns a window that runs before its period is complete. It requires {@link #within}. */
  public Window soFar() {
    return with("so_far", true);
  }

  /** Returns a window that ignores the days before the first date of the series. */
  public Window since(LocalDate first) {
    return with("since", first.toString());
  }

  /** Returns a window that sets these parameters to its first and last day. */
  public Window bounds(Param<?> first, Param<?> last) {
    return with("bounds", List.of(reference(first, 0), reference(last, 0)));
  }

  private Window with(String name, Object value) {
    var copy = new Window(settings);
    copy.settings.put(name, value);
    return copy;
  }

  private static String reference(Param<?> key, int offset) {
    return "$" + key.name + (offset > 0 ? "+" : "") + (offset == 0 ? "" : String.valueOf(offset));
  }
}
