package tutti;

/** A step with a body of other steps. */
public abstract sealed class Loop<S extends Loop<S>> extends Step<S> permits Foreach, While {
  final Scope body;

  Loop(Scope scope, String kind, String id) {
    super(scope, kind, id);
    body = new Scope(scope, this, null);
  }
}
