package tutti;

import java.util.List;
import java.util.Map;

/**
 * What a bulk action will do. Pass it to the action, which then does exactly this or throws {@link ApiException.StateChanged}.
 *
 * <p>Above 1,000 runs or workflows, {@code items} has the first 100, and the summary counts the others.
 */
public record BulkPlan(String planId, String action, String summary, List<String> warnings, BulkAction.Counts counts, List<Item> items) {

  /**
   * A run or workflow, whose state is {@code pending} or {@code waiting} if the action will apply to it.
   *
   * <p>A restart lists the first 10 steps that run, and a rerun its first 100 keys. Both have a version and warnings. Otherwise these are null.
   */
  public record Item(String workflowId, Long workflowInstanceId, Long workflowRunId, String state, String reason, String message,
      Long workflowVersionId, long runStepCount, long keptStepCount, List<String> runSteps, List<String> warnings, long keyCount, List<Key> keys) {}

  /** A key of a rerun, whose state is {@code missing}, {@code failed} or {@code stale}. {@code runTs} is null unless the key is a time of day. */
  public record Key(String partition, Long runTs, Map<String, String> params, String state) {}
}
