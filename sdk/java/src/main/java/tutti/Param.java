package tutti;

/** A workflow parameter, which a start can override. */
public final class Param<T> extends Value<T> {
  final Scope scope;
  final String name;

  Param(Scope scope, String name, Type<T> type) {
    super(type, reader -> scope.readVariable(name, reader));
    this.scope = scope;
    this.name = name;
  }

  /** An argument for a start. */
  public Argument set(T value) {
    return Argument.of(name, type, value);
  }
}
