package tutti;

/** When a step runs, by the outcomes of its direct upstream steps. */
public enum TriggerRule {
  /** All upstream steps have succeeded. */
  ALL_SUCCESS,
  /** All upstream steps have failed or are upstream-failed. */
  ALL_FAILED,
  /** All upstream steps have finished. */
  ALL_DONE,
  /** None was skipped, and at least one has succeeded. */
  ALL_DONE_MIN_ONE_SUCCESS,
  /** All have finished, and at least one setup has succeeded. */
  ALL_DONE_SETUP_SUCCESS,
  /** All upstream steps were skipped. */
  ALL_SKIPPED,
  /** As soon as one upstream step has succeeded. */
  ONE_SUCCESS,
  /** As soon as one upstream step has failed or is upstream-failed. */
  ONE_FAILED,
  /** As soon as one upstream step has succeeded or failed. */
  ONE_DONE,
  /** All upstream steps have succeeded or were skipped. */
  NONE_FAILED,
  /** None has failed, and at least one has succeeded. */
  NONE_FAILED_MIN_ONE_SUCCESS,
  /** All have finished, and none was skipped. */
  NONE_SKIPPED,
  /** At the start of the run. */
  ALWAYS,
}
