import java.time.Duration;
import java.util.List;
import java.util.Map;
import tutti.Retry;
import tutti.Scope;
import tutti.Task;
import tutti.Tutti;
import tutti.Type;
import tutti.Value;
import tutti.Workflow;

/** Runs the examples of the page about job templates, and pushes workflows that mix templates with other retry policies. */
public class Templates {
  private static final Tutti CLIENT = Tutti.fromEnvironment();

  public static void main(String[] args) {
    switch (args[0]) {
      case "examples" -> runExamples();
      case "json" -> System.out.println(purging().toJson());
      default -> pushPolicies(args[0]);
    }
  }

  private static Workflow purging() {
    var workflow = Workflow.named("purging").property("owner", "ana");
    workflow.template("purge", "purge").param("table", Value.of("events"));
    return workflow;
  }

  private static Task trim(Scope scope, String id) {
    return scope.template(id, "trim_table").field("sql", Map.of("connection", "dwh"))
        .param("table", Value.of("events")).param("keep_days", Value.of(30));
  }

  private static void runExamples() {
    var workflow = Workflow.named("examples");
    var rows = workflow.template("publish", "write_audit_publish").param("connection", Value.of("dwh")).param("source", Value.of("orders"))
        .param("table", Value.of("checked_orders")).output("rows", Type.LONG);
    Task report = workflow.shell("report", "echo \"published $rows rows\"").param("rows", rows);
    Task trim = trim(workflow, "trim").after(report);
    workflow.template("export", "copy_table").field("copy", Map.of("from", Map.of("connection", "dwh")))
        .param("table", Value.of("orders")).param("format", Value.of("csv")).after(trim);
    var deleted = workflow.foreach("each", "name", Value.of(Type.STRINGS, List.of("a", "b")),
        (body, name) -> body.template("purge", "purge").param("table", name).output("deleted", Type.LONG)).collect(output -> output);
    workflow.when("maybe", Value.of(true), then -> then.template("again", "purge").param("table", Value.of("events")));
    workflow.step("long_form", "template").field("sub_type", "purge").param("table", Value.of("events"));
    var total = workflow.result("deleted", deleted);
    var run = CLIENT.push(workflow).start().await(Duration.ofMinutes(3));
    System.out.println(run.logs("report") + run.get(total) + " " + run.files().get(0).name().replaceAll("\\d", ""));
  }

  /** The form "explicit" writes the default policy on each call in Maestro's form. */
  private static void pushPolicies(String form) {
    List<Map<String, ?>> variants = List.of(Map.of(), Map.of("retry", Map.of("errors", 5, "platform", 3)),
        Map.of("retry_policy", Map.of("total_retry_limit", 4)));
    for (int i = 0; i <= variants.size(); i++) {
      var workflow = Workflow.named(form + i);
      var loop = workflow.repeat("loop", "n", Value.of(0), n -> Value.of(false), (body, n) -> {
        addSteps(body, "inner_", form);
        return n;
      });
      addSteps(workflow, "", form);
      if (i < variants.size()) {
        workflow.field("defaults", variants.get(i));
        loop.field("defaults", variants.get((i + 1) % variants.size()));
      } else {
        trim(workflow, "without_policy").field("retry", null);
      }
      if (form.equals("default") && i < variants.size()) {
        workflow.template("with_jobs", "purge").param("table", Value.of("events"));
      }
      CLIENT.push(workflow);
    }
  }

  private static void addSteps(Scope scope, String prefix, String form) {
    Task call = trim(scope, prefix + "call");
    if (form.equals("explicit")) {
      call.retry(Retry.errors(0));
    }
    trim(scope, prefix + "retried_call").retry(Retry.errors(3));
    trim(scope, prefix + "total_call").retry(Retry.total(6));
    scope.shell(prefix + "plain", "false");
    scope.shell(prefix + "retried", "false").retries(1, Duration.ofSeconds(1));
    scope.shell(prefix + "total", "false").retry(Retry.total(7));
    scope.shell(prefix + "partial", "false").field("retry", Map.of("platform", 1));
    scope.shell(prefix + "removed", "false").field("retry", null);
    scope.approval(prefix + "ask", Value.of("Continue?"), Map.of());
  }
}
