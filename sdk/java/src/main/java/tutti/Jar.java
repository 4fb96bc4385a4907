package tutti;

import java.net.URISyntaxException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** What a {@link Scope#jar} step runs. The JAR files are on this machine, and are shipped in a bundle. */
public final class Jar {
  private final List<Path> files = new ArrayList<>();
  private final Map<String, Value<?>> settings = new HashMap<>();

  private Jar(Path file) {
    files.add(file);
    settings.put("path", Value.of(Bundle.nameOf(file)));
  }

  /** Runs the main class that the file's manifest names. */
  public static Jar of(Path file) {
    return new Jar(file);
  }

  /** Runs a class of this program, from the JAR file that it was loaded from, with this library on the class path. */
  public static Jar of(Class<?> mainClass) {
    return of(fileOf(mainClass)).mainClass(mainClass.getName()).classpath(fileOf(Jar.class));
  }

  private static Path fileOf(Class<?> type) {
    try {
      var source = type.getProtectionDomain().getCodeSource();
      if (source != null && source.getLocation().getProtocol().equals("file")) {
        return Path.of(source.getLocation().toURI());
      }
      throw new DefinitionException(type.getName() + " was not loaded from a file; pass the path of its JAR file");
    } catch (URISyntaxException error) {
      throw new DefinitionException("cannot locate " + type.getName() + ": " + error.getMessage());
    }
  }

  /** Sets the main class. */
  public Jar mainClass(String name) {
    settings.put("class", Value.of(name));
    return this;
  }

  /** Adds JAR files or directories of classes. Requires a main class. */
  public Jar classpath(Path... paths) {
    Stream.of(paths).filter(path -> !files.contains(path)).forEachOrdered(files::add);
    return this;
  }

  /** Sets the program's arguments. */
  public Jar args(Value<?>... args) {
    settings.put("args", new Value<>(Type.STRINGS, reader -> args.length == 0 ? "new String[0]"
        : Stream.of(args).map(arg -> arg.asString().code(reader)).collect(Collectors.joining(", ", "new String[]{", "};"))));
    return this;
  }

  /** Sets options for the JVM, such as {@code -Xmx2g}. */
  public Jar jvmArgs(String... args) {
    settings.put("jvm_args", Value.of(Type.STRINGS, List.of(args)));
    return this;
  }

  Task applyTo(Task task) {
    var all = new HashMap<>(settings);
    if (files.size() > 1) {
      all.put("classpath", Value.of(Type.STRINGS, files.stream().skip(1).map(Bundle::nameOf).toList()));
    }
    return task.param("jar", all).ship(Bundle.pack(files, BundleFiles.Use.CLASS_PATH));
  }
}
