package tutti;

import com.google.gson.JsonObject;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/** An action on many runs or workflows. Pass it to {@link Tutti#planBulkAction} or {@link Tutti#startBulkAction(BulkRequest)}. */
public final class BulkRequest {
  private final JsonObject body;

  private BulkRequest(JsonObject body) {
    this.body = body;
  }

  /** Restarts the runs with the versions that they had. Stops no other run, and skips dates that a later run has completed. */
  public static BulkRequest restart(Collection<Run> runs) {
    return onRuns("RESTART", runs);
  }

  /** Restarts the runs with a version: a number, {@code active}, {@code latest} or {@code default}. */
  public static BulkRequest restart(Collection<Run> runs, String version) {
    BulkRequest request = restart(runs);
    request.body.addProperty("version", version);
    return request;
  }

  /** Stops the runs. */
  public static BulkRequest stop(Collection<Run> runs) {
    return onRuns("STOP", runs);
  }

  /** Kills the runs. */
  public static BulkRequest kill(Collection<Run> runs) {
    return onRuns("KILL", runs);
  }

  /** Acknowledges the failures of the runs. */
  public static BulkRequest acknowledge(Collection<Run> runs) {
    return onRuns("ACKNOWLEDGE", runs);
  }

  /** Pauses the workflows. */
  public static BulkRequest pause(Collection<String> workflowIds) {
    return new BulkRequest(Json.object("action", "PAUSE", "workflows", List.copyOf(workflowIds)));
  }

  /** Resumes the workflows. */
  public static BulkRequest resume(Collection<String> workflowIds) {
    return new BulkRequest(Json.object("action", "RESUME", "workflows", List.copyOf(workflowIds)));
  }

  /** Restarts the runs that match the filters of {@code GET /runs}, such as {@code Map.of("tag", "sales", "since", "6h")}. */
  public static BulkRequest restartMatching(Map<String, ?> filter) {
    return onMatches("RESTART", filter);
  }

  /** Restarts the runs that match the filter with a version. */
  public static BulkRequest restartMatching(Map<String, ?> filter, String version) {
    BulkRequest request = restartMatching(filter);
    request.body.addProperty("version", version);
    return request;
  }

  /** Stops the runs that match the filters of {@code GET /runs}. */
  public static BulkRequest stopMatching(Map<String, ?> filter) {
    return onMatches("STOP", filter);
  }

  /** Kills the runs that match the filters of {@code GET /runs}. */
  public static BulkRequest killMatching(Map<String, ?> filter) {
    return onMatches("KILL", filter);
  }

  /** Acknowledges the failed runs that match the filters of {@code GET /runs}. */
  public static BulkRequest acknowledgeMatching(Map<String, ?> filter) {
    return onMatches("ACKNOWLEDGE", filter);
  }

  /** Pauses the workflows that match the filters of {@code GET /workflows}. */
  public static BulkRequest pauseMatching(Map<String, ?> filter) {
    return onMatches("PAUSE", filter);
  }

  /** Resumes the workflows that match the filters of {@code GET /workflows}. */
  public static BulkRequest resumeMatching(Map<String, ?> filter) {
    return onMatches("RESUME", filter);
  }

  /** Runs the keys with the active versions, in dependency order. The number of keys has no limit. */
  public static BulkRequest rerun(Rerun keys) {
    return new BulkRequest(keys.body());
  }

  private static BulkRequest onRuns(String action, Collection<Run> runs) {
    return new BulkRequest(Json.object("action", action, "runs", runs.stream().map(Run::ids).toList()));
  }

  private static BulkRequest onMatches(String action, Map<String, ?> filter) {
    // Gson omits null values, which would widen the action.
    filter.forEach((name, value) -> {
      if (Json.GSON.toJsonTree(value).isJsonNull()) {
        throw new IllegalArgumentException("the filter '" + name + "' has no value; set one or remove it");
      }
    });
    return new BulkRequest(Json.object("action", action, "filter", Map.copyOf(filter)));
  }

  /** The new request ID makes the body safe to send again after a lost response. */
  JsonObject newBody() {
    JsonObject copy = body.deepCopy();
    copy.addProperty("request_id", UUID.randomUUID().toString());
    return copy;
  }
}
