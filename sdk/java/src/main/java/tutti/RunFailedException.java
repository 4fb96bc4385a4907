package tutti;

/** A run finished without succeeding. The message says why. */
public final class RunFailedException extends TuttiException {
  private static final long serialVersionUID = 1;

  private final String status;

  RunFailedException(String message, String status) {
    super(message);
    this.status = status;
  }

  /** {@code FAILED}, {@code STOPPED} or {@code TIMED_OUT}. */
  public String status() {
    return status;
  }
}
