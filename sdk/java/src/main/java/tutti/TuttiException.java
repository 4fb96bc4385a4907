package tutti;

/** The base of this library's exceptions. */
public class TuttiException extends RuntimeException {
  private static final long serialVersionUID = 1;

  TuttiException(String message) {
    super(message);
  }

  TuttiException(String message, Throwable cause) {
    super(message, cause);
  }

  static TuttiException interrupted(InterruptedException cause) {
    Thread.currentThread().interrupt();
    return new TuttiException("the thread was interrupted", cause);
  }
}
