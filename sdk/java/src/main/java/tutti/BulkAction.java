package tutti;

import java.util.List;

/** A stored bulk action, as it was when it was read. Its status is {@code IN_PROGRESS}, {@code COMPLETED} or {@code CANCELLED}. */
public record BulkAction(long bulkActionId, String action, String status, String author, Counts counts, List<Item> items) {

  /** The number of items in each state. A completed action can have failed items. */
  public record Counts(long pending, long waiting, long inProgress, long done, long skipped, long failed, long cancelled) {}

  /** The result for one run or workflow. Fields that do not apply are null. */
  public record Item(String workflowId, Long workflowInstanceId, Long workflowRunId, String state, String reason, String message,
      Long workflowVersionId, Long newRunId, Long startedCount, Long remainingCount, List<Long> instanceIds) {}
}
