package tutti;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tutti.BundleFiles.Use;

class BuilderTest {
  @Test
  void stringsStayLiteral() {
    var random = new Random(7);
    List<String> parts = List.of("$x", "${a@b}", "$$", "'", "\"", "\\", "\n", "\r", "\t", "a__b", "___", "{0}", "é", "😀", "\\u0041", " ");
    var workflow = Workflow.named("literals");
    Param<String> argument = workflow.param("argument", "");
    Task step = workflow.noop("all").param("passed", argument);
    var texts = new ArrayList<String>();
    for (int i = 0; i < 40; i++) {
      texts.add(random.ints(6, 0, parts.size()).mapToObj(parts::get).collect(Collectors.joining()));
      step.param("plain" + i, Value.of(texts.get(i))).param("computed" + i, Value.of(texts.get(i)).asString());
    }
    Run run = TestNode.run(workflow, argument.set(String.join("", parts)));
    assertEquals(String.join("", parts), run.get(step.output("passed", Type.STRING)));
    for (int i = 0; i < texts.size(); i++) {
      assertEquals(texts.get(i), run.get(step.output("plain" + i, Type.STRING)));
      assertEquals(texts.get(i), run.get(step.output("computed" + i, Type.STRING)));
    }
  }

  @Test
  void valuesPassBetweenSteps() {
    var workflow = Workflow.named("values");
    Param<Long> left = workflow.param("left", 1);
    Param<Long> right = workflow.param("right", -2);
    Task swap = workflow.shell("swap", "echo \"{\\\"text\\\": \\\"$left $right\\\", \\\"whole\\\": 12}\" > $TUTTI_OUTPUT")
        .param("left", right).param("right", left).timeout(Duration.ofMinutes(5)).tags("java");
    var decimal = workflow.result("decimal", Values.plus(swap.output("whole", Type.DOUBLE), Value.of(1e-5)));
    var dates = workflow.result("dates", Values.dateRange(Value.of(20240228), Value.of(20240302)));
    var json = workflow.result("json", Value.of(Type.STRINGS, List.of("a", "b")).asString());
    var either = workflow.result("either", Values.or(left.is(right), Values.greaterThan(left, right)));
    var date = workflow.result("date", Values.runDate());
    Run run = TestNode.run(workflow);
    assertEquals("-2 1", run.get(swap.output("text", Type.STRING)));
    assertEquals(12.00001, run.get(decimal), 1e-9);
    assertEquals(List.of(20240228L, 20240229L, 20240301L), run.get(dates));
    assertEquals("[\"a\",\"b\"]", run.get(json));
    assertTrue(run.get(either));
    assertTrue(run.get(date).matches("\\d{8}"));
    assertThrows(TuttiException.class, () -> run.get(swap.output("text", Type.BOOLEAN)));
    assertThrows(TuttiException.class, () -> run.get(swap.output("missing", Type.LONG)));
  }

  @Test
  void nestedLoopsReadOuterValuesAndCollect() {
    var workflow = Workflow.named("loops");
    Param<Long> count = workflow.param("count", 3);
    Output<Long> base = workflow.result("base", Value.of(100));
    var outer = workflow.foreach("outer", "row", Values.range(Value.of(0), count), (rows, row) -> {
      var chosen = rows.choose("sign", row.is(1L), then -> Value.of(-10), otherwise -> row);
      return rows.foreach("inner", "column", Value.of(Type.LONGS, List.of(1L, 2L)),
          (columns, column) -> columns.result("cell", Values.plus(Values.plus(base, chosen), column))).collect(cell -> cell);
    }).concurrency(2);
    var table = workflow.result("table", outer.collect(Value::asString));
    Deployment deployment = TestNode.CLIENT.push(workflow);
    assertEquals(List.of("[101,102]", "[91,92]", "[103,104]"), deployment.start().await(TestNode.TIMEOUT).get(table));
    assertEquals(List.of(), deployment.start(count.set(0L)).await(TestNode.TIMEOUT).get(table));
  }

  @Test
  void whileLoopPassesItsValueOn() {
    var workflow = Workflow.named("doubling");
    Param<Long> start = workflow.param("start", 1);
    Output<Long> limit = workflow.result("limit", Value.of(10));
    var loop = workflow.repeat("grow", "size", start, size -> Values.lessThan(size, limit), (body, size) -> Values.plus(size, size));
    Output<Long> last = workflow.result("last", loop.last());
    assertEquals(16, TestNode.run(workflow).get(last));
    assertEquals(50, TestNode.run(workflow, start.set(50L)).get(last));
  }

  @Test
  void onlyTheChosenBranchRuns() {
    var workflow = Workflow.named("branches");
    Param<Long> size = workflow.param("size", 0);
    Output<Long> measured = workflow.result("measure", size);
    Output<List<Long>> chosen = workflow.choose("large", Values.greaterThan(measured, Value.of(10)), then -> {
      Output<Long> copy = then.result("copy", measured);
      then.when("huge", Values.greaterThan(copy, Value.of(100)), inner -> inner.noop("alert").param("size", measured));
      return then.foreach("each", "item", Value.of(Type.LONGS, List.of(1L)), (body, item) -> Values.plus(item, copy)).collect(sum -> sum);
    }, otherwise -> Value.of(Type.LONGS, List.of()));
    Output<List<Long>> end = workflow.result("end", chosen);
    for (long value : new long[] {1, 20, 200}) {
      Run run = TestNode.run(workflow, size.set(value));
      Map<String, String> statuses = TestNode.statuses("branches", run);
      assertEquals(value > 10 ? List.of(value + 1) : List.of(), run.get(end));
      assertEquals(value > 10, statuses.get("copy").equals("SUCCEEDED"));
      assertEquals(value > 100, statuses.get("alert").equals("SUCCEEDED"));
    }
  }

  @Test
  void teardownsAndTriggerRulesRunAfterFailures() {
    var workflow = Workflow.named("rules").resultFromLeaves();
    var setup = workflow.noop("create");
    var work = workflow.shell("work", "exit 1").after(setup);
    workflow.noop("delete").after(work).teardownOf(setup);
    workflow.noop("fallback").after(work).triggerRule(TriggerRule.ONE_FAILED);
    Run run = TestNode.CLIENT.push(workflow).start();
    run.await(TestNode.TIMEOUT);
    assertEquals(Map.of("create", "SUCCEEDED", "work", "FATALLY_FAILED", "delete", "SUCCEEDED", "fallback", "SUCCEEDED"),
        TestNode.statuses("rules", run));
    workflow.when("maybe", Value.of(true), then -> then.noop("inside").triggerRule(TriggerRule.ALL_DONE));
    assertThrows(DefinitionException.class, workflow::toJson);
  }

  @Test
  void failureInBranchHoldsBackLaterSteps() {
    var workflow = Workflow.named("failing-branch");
    workflow.noop("end").after(workflow.when("always", Value.of(true), then -> then.shell("fail", "exit 1")));
    Run run = TestNode.CLIENT.push(workflow).start();
    assertThrows(RunFailedException.class, () -> run.await(TestNode.TIMEOUT));
    assertNotEquals("SUCCEEDED", TestNode.statuses("failing-branch", run).get("end"));
  }

  @Test
  void subworkflowTakesAndReturnsValues() {
    var child = Workflow.named("child");
    Param<String> who = child.param("who", "");
    Output<String> greeting = child.result("greet", Values.concat(Value.of("hello "), who));
    TestNode.CLIENT.push(child);
    var parent = Workflow.named("parent");
    var result = parent.result("result", parent.subworkflow("call", child).param(who, Value.of("$USER")).output(greeting));
    assertEquals("hello $USER", TestNode.run(parent).get(result));
  }

  @Test
  void jarRunsFromBundle(@TempDir Path directory) throws IOException {
    Path source = Files.writeString(directory.resolve("Echo.java"),
        "public class Echo { public static void main(String[] args) { System.out.print(String.join(\"|\", args)); } }");
    assertEquals(0, ToolProvider.getSystemJavaCompiler().run(null, null, null, "-proc:none", source.toString()));
    byte[] padding = new byte[2_500_000]; // Needs several pieces.
    new Random(1).nextBytes(padding);
    Files.write(directory.resolve("padding"), padding);
    Path jar = directory.resolve("my echo.jar");
    java.util.spi.ToolProvider.findFirst("jar").orElseThrow().run(System.out, System.err, "cfe", jar.toString(), "Echo",
        "-C", directory.toString(), "Echo.class", "-C", directory.toString(), "padding");
    var workflow = Workflow.named("jar");
    workflow.jar("echo", Jar.of(jar).args(Value.of("a $b"), workflow.result("number", Value.of(7))).jvmArgs("-Xint"));
    assertEquals("a $b|7", TestNode.run(workflow).logs("echo"));
  }

  @Test
  void bundlesAreReproducibleAndOmitHiddenFiles(@TempDir Path directory) throws IOException {
    Path file = Files.writeString(directory.resolve("a.txt"), "a");
    String digest = Bundle.pack(List.of(directory), Use.FILES).sha256();
    Files.writeString(directory.resolve(".npmrc"), "secret");
    assertTrue(file.toFile().setLastModified(1_000_000));
    assertEquals(digest, Bundle.pack(List.of(directory), Use.FILES).sha256());
    Files.writeString(file, "b");
    assertNotEquals(digest, Bundle.pack(List.of(directory), Use.FILES).sha256());
    assertThrows(DefinitionException.class, () -> Bundle.pack(List.of(directory.resolve("missing")), Use.FILES));
  }

  @Test
  void bundlesNameWhatTheyLeaveOut(@TempDir Path directory) throws IOException {
    Files.writeString(directory.resolve(".gitignore"), "*.jar\n");
    for (String name : List.of("run.sh", "app.jar", "trust.jks")) {
      Files.writeString(directory.resolve(name), "");
    }
    var messages = new ArrayList<String>();
    var logger = java.util.logging.Logger.getLogger("tutti.bundle");
    logger.setFilter(entry -> messages.add(entry.getMessage()));
    assertEquals(1, BundleFiles.list(directory, Use.FILES).included.size());
    Files.writeString(directory.resolve(".tuttiignore"), "!app.jar\n!trust.jks\n");
    assertEquals(3, BundleFiles.list(directory, Use.FILES).included.size());
    logger.setFilter(null);
    assertEquals(1, messages.size());
    assertTrue(messages.get(0).contains(": app.jar, trust.jks. To include one, add the line !NAME"), messages.get(0));
  }

  @Test
  void gitignoreDoesNotApplyToTheClassPath(@TempDir Path directory) throws IOException {
    Files.createDirectory(directory.resolve(".git"));
    Files.writeString(directory.resolve(".gitignore"), "*.class\ntarget/\n");
    Path classes = Files.createDirectories(directory.resolve("target/classes"));
    Path main = Files.writeString(classes.resolve("Main.class"), "");
    Files.writeString(classes.resolve("server.key"), "secret");
    assertEquals(List.of(main), BundleFiles.list(classes, Use.CLASS_PATH).included);
    Workflow.named("classes").jar("main", Jar.of(classes).mainClass("Main"));
    assertEquals(List.of(main), BundleFiles.list(classes, Use.FILES).included);
    Files.writeString(directory.resolve(".gitignore"), "*.class\n");
    assertTrue(assertThrows(DefinitionException.class, () -> BundleFiles.list(classes, Use.FILES)).getMessage().contains(".tuttiignore"));
  }

  @Test
  void serverAcceptsSchedulesAndOtherStepTypes(@TempDir Path directory) throws IOException {
    var workflow = Workflow.named("scheduled").schedule("0 6 1 1 *", ZoneId.of("Europe/Berlin")).schedule("@yearly", java.time.ZoneOffset.UTC)
        .property("time_trigger_disabled", true).field("description", "Once a year");
    workflow.notebook("report", Files.writeString(directory.resolve("report.ipynb"), "{}")).ignoreFailure();
    workflow.step("call", "Http").param("http", Map.of("url", Value.of(TestNode.URL)));
    assertEquals("1", TestNode.CLIENT.push(workflow).version());
    assertTrue(workflow.toJson().contains("SEQUENTIAL"));
    var unknown = assertThrows(RuntimeException.class, () -> TestNode.CLIENT.push(workflow.calendar("bank")));
    assertTrue(unknown.getMessage().contains("unknown calendar [bank]"), unknown.getMessage());
    assertEquals("2", TestNode.CLIENT.push(workflow.field("calendar", Map.of("weekdays", "SUN-THU"))).version());
  }

  @Test
  void longFormsReplaceShortOnes() {
    var workflow = Workflow.named("long").schedule("0 6 1 1 *", ZoneId.of("UTC"))
        .field("time_triggers", List.of(Map.of("type", "CRON", "cron", "0 7 1 1 *")));
    workflow.shell("own", "true").field("retry_policy", Map.of("error_retry_limit", 4));
    workflow.shell("errors", "true").retries(3, Duration.ofMillis(1500));
    TestNode.CLIENT.push(workflow);
    assertFalse(workflow.toJson().contains("schedule"));
    assertTrue(workflow.toJson().contains("\"error_retry_backoff_in_secs\": 2"));
    assertFalse(workflow.toJson().contains("platform"));
  }

  @Test
  void serverAcceptsSignalTriggers() {
    var workflow = Workflow.named("joined");
    var day = workflow.param("day", "20260101");
    workflow.startOn(Map.of("java/users", Map.of("date", day), "java/clicks", Map.of("day", day, "currency", "$"))).noop("build");
    assertEquals("1", TestNode.CLIENT.push(workflow).version());
    assertEquals("[{\"java/clicks\":{\"currency\":\"$$\",\"day\":\"$day\"},\"java/users\":{\"date\":\"$day\"}}]",
        workflow.definition().getAsJsonObject("workflow").get("start_on").toString());
  }

  @Test
  void serverAcceptsLimitsAndQuietPeriods() {
    var workflow = Workflow.named("limited").quietPeriod(Duration.ofMinutes(1), Duration.ofHours(1));
    var customer = workflow.param("customer", "acme");
    workflow.startOn(Map.of("java/changes", Map.of("customer", customer)));
    var step = workflow.noop("sync").limit(Limit.named("crm").key(customer).concurrency(2).perMinute(60));
    assertEquals("1", TestNode.CLIENT.push(workflow).version());
    assertEquals("[{name:crm,concurrency:2,per_minute:60,key:tutti_limit_0_0}]", step.fields.get("limits").toString().replace("\"", ""));
  }

  @Test
  void serverAcceptsARunLimit() {
    var workflow = Workflow.named("per-customer").runLimit(2, "customer");
    workflow.param("customer", "acme");
    workflow.noop("sync");
    assertEquals("1", TestNode.CLIENT.push(workflow).version());
  }

  @Test
  void heldTriggersAllowAQuietPeriodWithoutKeys() {
    var workflow = Workflow.named("held").holdTriggers().quietPeriod(Duration.ofMinutes(1), Duration.ofHours(1));
    workflow.startOn(Map.of("java/held", Map.of()));
    workflow.noop("sync");
    assertEquals("1", TestNode.CLIENT.push(workflow).version());
  }

  @Test
  void serverAcceptsWindowsAndWholeInputs() {
    var workflow = Workflow.named("windowed");
    var week = Window.range(workflow.param("day", "20260101"), -6, 0).gaps().bounds(workflow.param("first", ""), workflow.param("last", ""));
    workflow.startOn(Map.of("java/sales", Map.of("day", week), "java/shops", Window.ALL)).noop("build");
    assertEquals("1", TestNode.CLIENT.push(workflow).version());
    assertEquals("[{java/sales:{day:{bounds:[$first,$last],from:$day-6,gaps:true,to:$day}},java/shops:all}]",
        workflow.definition().getAsJsonObject("workflow").get("start_on").toString().replace("\"", ""));
  }

  @Test
  void referencesThatEscapeTheirScopeAreRejected() {
    var workflow = Workflow.named("mistakes");
    var leaked = new ArrayList<Value<?>>();
    workflow.foreach("loop", "item", Value.of(Type.LONGS, List.of(1L)), (body, item) -> leaked.addAll(List.of(item, body.result("inside", item))));
    workflow.when("maybe", Value.of(true), then -> leaked.add(then.result("conditional", Value.of(1))));
    leaked.add(Workflow.named("other").param("foreign", 1));
    leaked.add(Workflow.named("other").result("foreign", Value.of(1)));
    Task reader = workflow.noop("reader");
    leaked.forEach(value -> assertThrows(DefinitionException.class, () -> reader.param("value", value)));
    assertThrows(DefinitionException.class, () -> workflow.noop("inside"));
    assertThrows(DefinitionException.class, () -> reader.after(reader));
  }
}
