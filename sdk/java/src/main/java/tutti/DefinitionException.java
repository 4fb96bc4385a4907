package tutti;

/** The builder was used in a way that cannot become a definition. */
public final class DefinitionException extends TuttiException {
  private static final long serialVersionUID = 1;

  DefinitionException(String message) {
    super(message);
  }
}
