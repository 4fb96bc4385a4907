package tutti;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;

/** One run of a workflow instance. */
public final class Run {
  private static final Set<String> UNFINISHED = Set.of("CREATED", "IN_PROGRESS", "PAUSED");
  private static final Duration LONG_POLL = Duration.ofSeconds(30);

  private final Transport transport;
  private final String definitionId;
  private final String workflowId;
  private final long instanceId;
  private final long runId;

  Run(Transport transport, String definitionId, JsonObject ids) {
    this.transport = transport;
    this.definitionId = definitionId;
    // What a step of a trial starts runs in another workflow.
    workflowId = ids.has("workflow_id") ? Json.string(ids, "workflow_id") : definitionId;
    instanceId = ids.get("workflow_instance_id").getAsLong();
    runId = ids.get("workflow_run_id").getAsLong();
  }

  static Run of(Transport transport, JsonObject ids) {
    return new Run(transport, Json.string(ids, "workflow_id"), ids);
  }

  /** The ID of the workflow. */
  public String workflowId() {
    return workflowId;
  }

  /** The number of the instance. */
  public long instanceId() {
    return instanceId;
  }

  /** The number of the run within its instance. */
  public long runId() {
    return runId;
  }

  /** The current status, such as {@code IN_PROGRESS}. */
  public String status() {
    return Json.string(transport.get(path("status")), "status");
  }

  /** Waits until the run has succeeded, or throws {@link RunFailedException}. */
  public Run await() {
    return await(Duration.ofSeconds(Long.MAX_VALUE));
  }

  /** The {@code wait_ms} of one long poll. */
  static long waitMillis(Duration remaining) {
    return Math.max(0, (remaining.compareTo(LONG_POLL) < 0 ? remaining : LONG_POLL).toMillis());
  }

  /** Like {@link #await()}, but throws {@link WaitTimeoutException} after the timeout. */
  public Run await(Duration timeout) {
    long start = System.nanoTime();
    while (true) {
      long waitMillis = waitMillis(timeout.minusNanos(System.nanoTime() - start));
      String status = Json.string(transport.get(path("status") + "?wait_ms=" + waitMillis), "status");
      if (status.equals("SUCCEEDED")) {
        return this;
      }
      if (!UNFINISHED.contains(status)) {
        String reasons = Json.objects(transport.get(path("why")), "reasons").stream().map(Run::describe).collect(Collectors.joining());
        throw new RunFailedException(this + " is " + status + reasons, status);
      }
      if (waitMillis == 0) {
        throw new WaitTimeoutException(this + " is still " + status + " after " + timeout);
      }
    }
  }

  private static String describe(JsonObject reason) {
    String stepId = Json.string(reason, "step_id");
    return "\n" + (stepId.isEmpty() ? "" : "step " + stepId + ": ") + Json.string(reason, "message");
  }

  /** An output of a finished step outside loops. After a restart, this is the step's latest value in the instance. */
  public <T> T get(Output<T> output) {
    if (output.step.scope.loop != null || !output.step.scope.root().id().equals(definitionId)) {
      throw new IllegalArgumentException("step " + output.step.id + " is inside a loop, or not in the workflow " + workflowId);
    }
    return get(output.step.id, output.name, output.type);
  }

  /** Like {@link #get(Output)}, for a workflow that is defined elsewhere. */
  public <T> T get(String stepId, String name, Type<T> type) {
    JsonObject step = transport.get(Transport.path("workflows", workflowId, "instances", instanceId, "steps", stepId));
    JsonElement value = Json.child(Json.child(step, "params"), name).get("evaluated_result");
    if (value == null) {
      throw new TuttiException("step " + stepId + " of " + this + " has no output '" + name + "'");
    }
    try {
      JsonElement loaded = Blobs.resolve(transport, value);
      // A small result that has no parameter type is JSON in a string, so a large one reads the same.
      boolean isJsonText = type == Type.STRING && value.isJsonPrimitive() && !loaded.isJsonPrimitive();
      return type.read(isJsonText ? new JsonPrimitive(loaded.toString()) : loaded);
    } catch (IllegalStateException | UnsupportedOperationException | NumberFormatException | ArithmeticException error) {
      throw new TuttiException("the output '" + name + "' of step " + stepId + " is not a " + type, error);
    }
  }

  /** The standard output of a step's latest attempt, or the log of a worker's job. */
  public String logs(String stepId) {
    return readLog(stepId, "stdout");
  }

  /** The standard error of a step's latest attempt. */
  public String errorLogs(String stepId) {
    return readLog(stepId, "stderr");
  }

  /** The output files and attachments of all steps outside loops. */
  public List<StepFile> files() {
    return Json.objects(transport.get(path("files")), "files").stream().filter(file -> file.has("url"))
        .map(file -> new StepFile(transport, file)).toList();
  }

  private String readLog(String stepId, String stream) {
    var text = new StringBuilder();
    for (long offset = 0; ; ) {
      JsonObject page = transport.get(path("steps", stepId, "attempts", "latest", "logs") + "?stream=" + stream + "&limit=1048576&offset=" + offset);
      text.append(Json.string(page, "text"));
      long next = page.get("next_offset").getAsLong();
      if (next == offset || next >= page.get("size").getAsLong()) {
        return text.toString();
      }
      offset = next;
    }
  }

  /** Requests that the run stops. Does not wait. */
  public void stop() {
    transport.call("PUT", path("actions", "stop"), null);
  }

  /** Like {@link #stop()}, but only if the plan still holds. */
  public void stop(ActionPlan plan) {
    transport.call("PUT", path("actions", "stop") + "?" + Plans.option(transport, "plan_id", plan.planId()), null);
  }

  /** What {@link #stop()} would do. Changes nothing. */
  public ActionPlan planStop() {
    return Plans.read(transport.call("PUT", path("actions", "stop") + "?" + Plans.dryRun(transport), null), ActionPlan.class);
  }

  /** Starts a new run of this instance, which repeats the steps that did not succeed, and those that read a changed argument. */
  public Run restart(Argument... arguments) {
    return restartWith("", null, arguments);
  }

  /** Like {@link #restart(Argument...)}, but the finished steps with these IDs keep their results. */
  public Run restartKeeping(List<String> stepIds, Argument... arguments) {
    return restartWith("", stepIds, arguments);
  }

  /** Restarts only if the plan, which was made for the same arguments, still holds. */
  public Run restart(ActionPlan plan, Argument... arguments) {
    return restartWith("&" + Plans.option(transport, "plan_id", plan.planId()), null, arguments);
  }

  /** What {@link #restart(Argument...)} would do. Changes nothing. */
  public ActionPlan planRestart(Argument... arguments) {
    return Plans.read(postRestart("&" + Plans.dryRun(transport), UUID.randomUUID(), null, arguments), ActionPlan.class);
  }

  /** Repeats a step and its downstream steps. Returns this run if it is in progress, or else the next one. */
  public Run restartStep(String stepId) {
    return restartStep(stepId, null);
  }

  /** Like {@link #restartStep(String)}, with a version of the workflow, such as "active". */
  public Run restartStep(String stepId, String version) {
    JsonObject body = Json.object("request_id", UUID.randomUUID().toString(), "restart_policy", "RESTART_FROM_INCOMPLETE");
    if (version != null) {
      body.addProperty("version", version);
    }
    transport.call("POST", stepAction(stepId, "restart"), body);
    return latestRun();
  }

  /** Skips a step, at the latest when the run reaches it. Returns this run if it is in progress, or else the next one. */
  public Run skipStep(String stepId) {
    // A skip has no request ID, so its plan keeps a repeated request from being applied.
    JsonObject plan = transport.call("PUT", stepAction(stepId, "skip") + "&" + Plans.dryRun(transport), null);
    transport.call("PUT", stepAction(stepId, "skip") + "&blocking=false&plan_id=" + Json.string(plan, "plan_id"), null);
    return latestRun();
  }

  private String stepAction(String stepId, String action) {
    return Transport.path("workflows", workflowId, "instances", instanceId, "steps", stepId, "actions", action) + "?any_state=true";
  }

  private Run latestRun() {
    return new Run(transport, definitionId,
        transport.get(Transport.path("workflows", workflowId, "instances", instanceId, "runs", "latest", "summary")));
  }

  private Run restartWith(String query, List<String> keep, Argument... arguments) {
    UUID requestId = UUID.randomUUID();
    postRestart(query, requestId, keep, arguments);
    return new Run(transport, definitionId, transport.get(Transport.path("workflows", workflowId, "requests", requestId)));
  }

  private JsonObject postRestart(String query, UUID requestId, List<String> keep, Argument... arguments) {
    return transport.call("POST", Transport.path("workflows", workflowId, "instances", instanceId, "actions", "restart") + "?validate=true" + query,
        Json.object("request_id", requestId.toString(), "restart_policy", "RESTART_FROM_INCOMPLETE", "keep", keep,
            "run_params", Deployment.runParams(arguments)));
  }

  JsonObject ids() {
    return Json.object("workflow_id", workflowId, "workflow_instance_id", instanceId, "workflow_run_id", runId);
  }

  private String path(Object... segments) {
    return Transport.path("workflows", workflowId, "instances", instanceId, "runs", runId) + Transport.path(segments);
  }

  @Override
  public String toString() {
    return workflowId + "/" + instanceId + " run " + runId;
  }
}
