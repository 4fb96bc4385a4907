package tutti;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import javax.tools.Diagnostic;
import javax.tools.DiagnosticCollector;
import javax.tools.JavaFileObject;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the compiler on right and wrong references. */
class TypingTest {
  private static final String TEMPLATE = """
      import tutti.*;
      class Case%d {
        void define(Workflow wf, Deployment deployment, Run run, Subworkflow child) {
          Param<Long> count = wf.param("count", 3);
          var dates = wf.shell("days", "true").output("dates", Type.LONGS);
          var name = wf.shell("name", "true").output("name", Type.STRING);
          %s
        }
      }
      """;

  /** Each statement, and a text in it with a wrong replacement. */
  private static final String[][] CASES = {
    {"wf.foreach(\"a\", \"d\", dates, (body, date) -> body.noop(\"b\"));", "dates", "count"},
    {"wf.noop(\"a\").param(\"x\", dates);", "dates", "datse"},
    {"wf.foreach(\"a\", \"d\", dates, (body, date) -> body.noop(\"b\")); wf.noop(\"c\").param(\"x\", name);", "name", "date"},
    {"wf.foreach(\"a\", \"d\", dates, (body, date) -> date.is(count));", "count", "name"},
    {"wf.when(\"a\", count.is(3L), then -> then.noop(\"b\"));", "count.is(3L)", "count"},
    {"wf.choose(\"a\", count.is(3L), then -> count, otherwise -> Value.of(1));", "Value.of(1)", "name"},
    {"Values.lessThan(count, Value.of(1));", "count", "name"},
    {"deployment.start(count.set(4L));", "4L", "\"4\""},
    {"child.param(count, Value.of(1));", "Value.of(1)", "name"},
    {"String text = run.get(name);", "name", "dates"},
  };

  @Test
  void onlyTheWrongReferencesFailToCompile(@TempDir Path directory) throws IOException {
    var files = new ArrayList<Path>();
    var wrong = new HashSet<Path>();
    for (String[] entry : CASES) {
      for (String statement : List.of(entry[0], entry[0].replace(entry[1], entry[2]))) {
        files.add(Files.writeString(directory.resolve("Case" + files.size() + ".java"), TEMPLATE.formatted(files.size(), statement)));
      }
      wrong.add(files.get(files.size() - 1));
    }
    var compiler = ToolProvider.getSystemJavaCompiler();
    var diagnostics = new DiagnosticCollector<JavaFileObject>();
    try (var manager = compiler.getStandardFileManager(null, null, null)) {
      List<String> options = List.of("-proc:none", "-d", directory.toString(), "-cp", System.getProperty("java.class.path"));
      compiler.getTask(null, manager, diagnostics, options, null, manager.getJavaFileObjectsFromPaths(files)).call();
    }
    Set<Path> rejected = diagnostics.getDiagnostics().stream().filter(diagnostic -> diagnostic.getKind() == Diagnostic.Kind.ERROR)
        .map(error -> Path.of(error.getSource().toUri())).collect(Collectors.toSet());
    assertEquals(wrong, rejected, diagnostics.getDiagnostics().toString());
  }
}
