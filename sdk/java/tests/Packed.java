import java.nio.file.Path;
import tutti.Tutti;
import tutti.Workflow;

/** Pushes a workflow with each directory as its bundle. test_packers.py compares the files with those of the other packers. */
public class Packed {
  public static void main(String[] directories) {
    for (String directory : directories) {
      var workflow = Workflow.named("java-" + Path.of(directory).getFileName());
      workflow.shell("list", "true").bundle(Path.of(directory));
      Tutti.fromEnvironment().push(workflow);
    }
  }
}
