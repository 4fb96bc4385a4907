package tutti;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalDate;
import java.time.ZoneId;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ClientTest {
  private static Workflow trivial(String id) {
    var workflow = Workflow.named(id);
    workflow.noop("only");
    return workflow;
  }

  @Test
  void lostResponsesCauseNoDuplicates() throws IOException {
    try (var proxy = new LossyProxy()) {
      Tutti client = Tutti.builder().servers(proxy.url()).build();
      Deployment deployment = client.push(trivial("lossy"));
      assertEquals("1", deployment.version());
      assertEquals(1, deployment.start().await(TestNode.TIMEOUT).instanceId());
      assertEquals(2, client.run("lossy", 1).restart().runId());
      client.signal("lossy", Map.of("day", 20260105));
      assertTrue(proxy.losses.get() >= 4);
    }
    assertEquals(2, TestNode.CLIENT.workflow("lossy").start().instanceId());
  }

  @Test
  void idempotencyKeyStartsOneRun() {
    Deployment deployment = TestNode.CLIENT.push(trivial("once"));
    assertEquals(List.of(1L, 1L, 2L), Stream.of("a", "a", "b").map(key -> deployment.startOnce(key).instanceId()).toList());
  }

  @Test
  void clientMovesToTheNextServer() throws IOException {
    try (var closed = new java.net.Socket()) {
      closed.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      String dead = "127.0.0.1:" + closed.getLocalPort();
      assertEquals("1", Tutti.builder().servers(dead, TestNode.URL).build().push(trivial("failover")).version());
      assertThrows(ConnectionException.class, () -> Tutti.builder().servers(dead).retryTimeout(Duration.ofMillis(200)).build().run("any", 1));
    }
  }

  @Test
  void errorsAreTyped() {
    var missing = assertThrows(ApiException.NotFound.class, () -> TestNode.CLIENT.workflow("nowhere").start());
    assertEquals("workflow_not_found", missing.reason());
    assertEquals("nowhere", missing.fields().get("workflow_id"));
    assertThrows(ApiException.InvalidDefinition.class, () -> TestNode.CLIENT.push(trivial("not an id")));
    var workflow = trivial("typed");
    workflow.param("count", 1);
    Deployment deployment = TestNode.CLIENT.push(workflow);
    assertThrows(ApiException.InvalidParameter.class, () -> deployment.start(Argument.of("count", Type.STRINGS, List.of("many"))));
    assertInstanceOf(ApiException.Unavailable.class, ApiException.of(502, "<html>Bad gateway</html>"));
  }

  @Test
  void failedRunIsRestartedWithNewArguments() {
    var workflow = Workflow.named("restart");
    Param<Long> code = workflow.param("code", 3);
    workflow.shell("quit", "echo disk is full >&2; exit $code");
    Run run = TestNode.CLIENT.push(workflow).start();
    var failure = assertThrows(RunFailedException.class, () -> run.await(TestNode.TIMEOUT));
    assertEquals("FAILED", failure.status());
    assertTrue(failure.getMessage().contains("disk is full"), failure.getMessage());
    assertEquals("SUCCEEDED", run.restart(code.set(0L)).await(TestNode.TIMEOUT).status());
    assertEquals(3, run.restartStep("quit", "active").await(TestNode.TIMEOUT).runId());
    assertEquals(4, run.skipStep("quit").await(TestNode.TIMEOUT).runId());
  }

  @Test
  void plansAreAppliedOnce() throws IOException {
    var workflow = Workflow.named("planned");
    Param<Long> code = workflow.param("code", 3);
    workflow.shell("quit", "exit $code");
    PushPlan creation = TestNode.CLIENT.planPush(workflow);
    assertEquals(new PushPlan.Change("STEP", "quit", "ADDED", List.of()), creation.changes().get(0));
    try (var proxy = new LossyProxy()) {
      assertEquals("1", Tutti.builder().servers(proxy.url()).user("ana").build().push(workflow, creation).version());
    }
    assertEquals("ana", assertThrows(ApiException.StateChanged.class, () -> TestNode.CLIENT.push(workflow, 0)).changedBy());
    Run run = TestNode.CLIENT.workflow("planned").start();
    assertThrows(RunFailedException.class, () -> run.await(TestNode.TIMEOUT));
    ActionPlan plan = run.planRestart(code.set(0L));
    assertEquals("RUN", plan.run().steps().get(0).effect());
    assertTrue(plan.run().isNew());
    assertTrue(plan.run().params().contains(new ActionPlan.PlannedParam("code", true, true, true, 0L, 3L)), plan.toString());
    assertEquals(2, run.restart(plan, code.set(0L)).await(TestNode.TIMEOUT).runId());
    assertThrows(ApiException.StateChanged.class, () -> run.restart(plan, code.set(0L)));
  }

  @Test
  void thePlanOfAWhileNamesItsNextIteration() {
    var response = Json.object("exact", false, "run_count", 0, "kept_count", 1, "continues_from", 2);
    assertEquals(2L, Plans.read(response, ActionPlan.PlannedIterations.class).continuesFrom());
  }

  @Test
  void bulkActionsFollowTheirPlans() throws IOException {
    Tutti client = TestNode.CLIENT;
    var workflow = Workflow.named("bulk");
    workflow.shell("quit", "exit 3");
    Deployment deployment = client.push(workflow);
    List<Run> runs = List.of(deployment.start(), deployment.start());
    runs.forEach(run -> assertThrows(RunFailedException.class, () -> run.await(TestNode.TIMEOUT)));
    client.push(trivial("bulk"));
    BulkRequest restart = BulkRequest.restart(runs, "active");
    BulkPlan plan = client.planBulkAction(restart);
    assertEquals(List.of(2L, 2L), plan.items().stream().map(BulkPlan.Item::workflowVersionId).toList());
    assertThrows(ApiException.StateChanged.class, () -> client.startBulkAction(BulkRequest.restart(runs), plan));
    long id;
    try (var proxy = new LossyProxy()) {
      id = Tutti.builder().servers(proxy.url()).user("ana").build().startBulkAction(restart, plan).bulkActionId();
    }
    BulkAction finished = client.awaitBulkAction(id, TestNode.TIMEOUT);
    assertEquals(new BulkAction.Counts(0, 0, 0, 2, 0, 0, 0), finished.counts());
    assertEquals(2, client.run("bulk", 2).await(TestNode.TIMEOUT).runId());
    assertEquals(finished, client.cancelBulkAction(id));
    long pause = client.startBulkAction(BulkRequest.pause(List.of("bulk"))).bulkActionId();
    assertEquals("done", client.awaitBulkAction(pause, TestNode.TIMEOUT).items().get(0).state());
  }

  @Test
  void aFilterSelectsTheTargetsOfABulkAction() {
    Tutti client = TestNode.CLIENT;
    client.push(trivial("filtered"));
    long id = client.startBulkAction(BulkRequest.pauseMatching(Map.of("q", "filtered"))).bulkActionId();
    assertEquals(List.of("filtered"), client.awaitBulkAction(id, TestNode.TIMEOUT).items().stream().map(BulkAction.Item::workflowId).toList());
    BulkAction empty = client.startBulkAction(BulkRequest.restartMatching(Map.of("workflow", "filtered"), "active"));
    assertEquals(List.of(0L, "COMPLETED", List.of()), List.of(empty.bulkActionId(), empty.status(), empty.items()));
    assertThrows(IllegalArgumentException.class, () -> BulkRequest.killMatching(Collections.singletonMap("tag", null)));
  }

  @Test
  void aBulkActionHasTheItemsOfAllPages() {
    Tutti client = TestNode.CLIENT;
    List<String> names = IntStream.rangeClosed(1000, 2000).mapToObj(number -> "absent-" + number).toList();
    long id = client.startBulkAction(BulkRequest.pause(names)).bulkActionId();
    BulkAction action = client.awaitBulkAction(id, TestNode.TIMEOUT);
    assertEquals(names, action.items().stream().map(BulkAction.Item::workflowId).toList());
    assertEquals(List.of(action, action), List.of(client.bulkAction(id), client.cancelBulkAction(id)));
  }

  @Test
  void thePlanOfADynamicStepHasItsCalls() {
    var call = Map.of("name", "load#17", "status", "SUCCEEDED", "effect", "KEEP", "reason", "complete", "message", "Kept.");
    var response = Json.object("calls", Map.of("latest", List.of(call), "truncated", true));
    var expected = new ActionPlan.PlannedCall("load#17", "SUCCEEDED", "KEEP", "complete", "Kept.");
    assertEquals(new ActionPlan.PlannedCalls(List.of(expected), true), Plans.read(response, ActionPlan.PlannedStep.class).calls());
  }

  @Test
  void aRerunStartsTheMissingDatesOfItsRange() {
    Tutti client = TestNode.CLIENT;
    client.push(trivial("leap").schedule("0 6 29 2 *", ZoneId.of("UTC")));
    Rerun range = Rerun.ofWorkflow("leap").from(LocalDate.of(2016, 1, 1)).to("2020-12-31");
    BulkRequest rerun = BulkRequest.rerun(range.states(Rerun.State.MISSING).withHistory());
    assertEquals(0, client.planBulkAction(BulkRequest.rerun(range)).items().get(0).keyCount());
    BulkPlan plan = client.planBulkAction(rerun);
    assertEquals(List.of("20160229", "20200229"), plan.items().get(0).keys().stream().map(BulkPlan.Key::partition).toList());
    long id = client.startBulkAction(rerun, plan).bulkActionId();
    assertEquals(List.of(1L, 2L), client.awaitBulkAction(id, TestNode.TIMEOUT).items().get(0).instanceIds());
  }

  @Test
  void aRerunPlansOnlyTheSelectedPartitions() {
    var workflow = Workflow.named("cells").schedule("0 6 * 1 *", ZoneId.of("UTC"));
    var params = Map.of("day", Map.of("type", "STRING", "value", "$RUN_DATE"));
    workflow.noop("only").field("signal_outputs", List.of(Map.of("name", "cells", "params", params)));
    TestNode.CLIENT.push(workflow);
    TestNode.CLIENT.signal("cells", Map.of("day", "20250110"));
    Rerun cells = Rerun.ofSignal("cells").partitions("2025-01-02", "2025-01-03", Map.of()).partitions("2025-01-05", "2025-01-05", Map.of());
    BulkPlan plan = TestNode.CLIENT.planBulkAction(BulkRequest.rerun(cells));
    assertEquals(List.of("20250102", "20250103", "20250105"), plan.items().get(0).keys().stream().map(BulkPlan.Key::partition).toList());
  }

  @Test
  void aStepOfATrialStartsTrials() {
    var workflow = Workflow.named("called");
    Param<Long> code = workflow.param("code", 3);
    workflow.shell("quit", "exit $code");
    TestNode.CLIENT.push(workflow);
    var transport = new Transport(new Settings(List.of(TestNode.URL), null, null, Map.of("TUTTI_TRIAL", "ana")), "ana", null, Duration.ZERO);
    Run run = new Deployment(transport, "called", "default").start();
    assertTrue(assertThrows(RunFailedException.class, () -> run.await(TestNode.TIMEOUT)).getMessage().contains("called.trial-ana"));
    assertEquals(2, run.restart(code.set(0L)).await(TestNode.TIMEOUT).runId());
    assertThrows(ApiException.NotFound.class, () -> TestNode.CLIENT.run("called", 1));
  }

  @Test
  void anEmptyEnvironmentDoesNotSelectProduction() {
    var settings = new Settings(List.of("127.0.0.1:1"), null, null, Map.of("TUTTI_ENV", ""));
    var error = assertThrows(TuttiException.class, () -> new Transport(settings, "ana", null, Duration.ZERO));
    assertTrue(error.getMessage().startsWith("TUTTI_ENV is empty"));
  }

  @Test
  void anOldServerGetsNoDryRun() throws IOException {
    var requests = new CopyOnWriteArrayList<String>();
    HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/", exchange -> {
      requests.add(exchange.getRequestMethod());
      exchange.sendResponseHeaders(404, -1);
      exchange.close();
    });
    server.start();
    try {
      Tutti client = Tutti.builder().servers("127.0.0.1:" + server.getAddress().getPort()).build();
      assertTrue(assertThrows(TuttiException.class, () -> client.planPush(trivial("old"))).getMessage().contains("too old"));
      var settings = new Settings(List.of("127.0.0.1:" + server.getAddress().getPort()), null, null, Map.of("TUTTI_ENV", "dev"));
      var branch = new Transport(settings, "ana", null, Duration.ZERO);
      assertTrue(assertThrows(TuttiException.class, () -> branch.call("POST", "/signals", "{}")).getMessage().contains("too old"));
      assertEquals(List.of("GET", "GET"), requests);
    } finally {
      server.stop(0);
    }
  }

  @Test
  void waitTimesOutAndSignalContinuesTheRun() {
    var workflow = Workflow.named("waiting");
    workflow.noop("wait").waitForSignal("go", Map.of())
        .waitForSignal("java/days", Map.of("day", Window.range(workflow.param("day", "20240301"), -1, 0), "unit", "$", "n", 1));
    List.of("2024-02-29", "20240301").forEach(day -> TestNode.CLIENT.signal("java/days", Map.of("day", day, "unit", "$", "n", 1)));
    Run run = TestNode.CLIENT.push(workflow).start();
    assertThrows(WaitTimeoutException.class, () -> run.await(Duration.ofMillis(100)));
    TestNode.CLIENT.signal("go", Map.of("day", 1));
    assertEquals("SUCCEEDED", run.await(TestNode.TIMEOUT).status());
  }

  @Test
  void storedTokenGoesOnlyToItsServer(@TempDir Path config) throws IOException {
    Files.writeString(Files.createDirectory(config.resolve("tutti")).resolve("contexts.json"),
        "\uFEFF{\"current\": \"prod\", \"contexts\": {\"prod\": {\"server\": \"https://prod.example\", \"token\": \"stored\"}}}");
    Map<String, String> environment = Map.of("XDG_CONFIG_HOME", config.toString(), "USER", "ana");
    var current = new Settings(List.of(), null, null, environment);
    assertEquals(List.of(List.of("https://prod.example"), "stored", ""), List.of(current.servers, current.token(), current.user()));
    var other = new Settings(List.of("other.example/"), null, null, environment);
    assertEquals(List.of(List.of("http://other.example"), "", "ana"), List.of(other.servers, other.token(), other.user()));
    assertEquals("", new Settings(List.of(), null, null, Map.of("TUTTI_TOKEN", "join.token")).token());
    assertThrows(TuttiException.class, () -> new Settings(List.of(), "missing", null, environment));
  }
}
