package tutti;

import java.util.List;

/** What a restart or a stop will do. Pass it to the action, which then does exactly this or throws {@link ApiException.StateChanged}. */
public record ActionPlan(String planId, String summary, RunPlan run, String admission, List<RunReference> stoppedRuns, long stoppedRunCount,
    List<String> warnings) {

  /** A run that gets stopped. */
  public record RunReference(String workflowId, long workflowInstanceId, long workflowRunId) {}

  /** The run that the action creates or changes, with its final parameters. */
  public record RunPlan(String workflowId, long workflowInstanceId, long workflowRunId, boolean isNew, long workflowVersionId,
      List<PlannedParam> params, List<PlannedStep> steps) {}

  /** A step with its effect, such as {@code RUN} or {@code KEEP}. Its iterations, its child run and its calls may be null. */
  public record PlannedStep(String stepId, String status, String effect, String reason, String message, boolean conditional,
      List<PlannedParam> params, PlannedIterations iterations, RunPlan childRun, PlannedCalls calls) {

    /** A step without calls. */
    public PlannedStep(String stepId, String status, String effect, String reason, String message, boolean conditional,
        List<PlannedParam> params, PlannedIterations iterations, RunPlan childRun) {
      this(stepId, status, effect, reason, message, conditional, params, iterations, childRun, null);
    }
  }

  /** The latest 100 calls of a dynamic step. Their effects hold if its function makes the same calls. */
  public record PlannedCalls(List<PlannedCall> latest, boolean truncated) {}

  /** An earlier call, such as {@code load#17}, whose effect is {@code RUN} or {@code KEEP}. */
  public record PlannedCall(String name, String status, String effect, String reason, String message) {}

  /** The final value of a parameter, which is null if it is not known yet or too large. */
  public record PlannedParam(String name, boolean known, boolean changed, boolean overridden, Object value, Object previous) {}

  /**
   * The iterations that run and that are kept. A range has its first and its last number.
   *
   * <p>A {@code while} also runs the iterations from {@code continuesFrom} on, as long as its condition holds. Other loops have null there.
   */
  public record PlannedIterations(boolean exact, long runCount, long keptCount, List<List<Long>> runRanges, List<List<Long>> keptRanges,
      Long continuesFrom) {}
}
