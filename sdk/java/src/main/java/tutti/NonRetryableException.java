package tutti;

/** Throw this in a worker's handler to fail the step without a retry. */
public class NonRetryableException extends TuttiException {
  private static final long serialVersionUID = 1;

  /** The message becomes the step's error. */
  public NonRetryableException(String message) {
    super(message);
  }

  /** The message becomes the step's error, and the cause appears in its log. */
  public NonRetryableException(String message, Throwable cause) {
    super(message, cause);
  }
}
