package tutti;

import java.util.function.BiFunction;
import java.util.function.Function;

/** A loop that passes a value from each iteration to the next. */
public final class While<T> extends Loop<While<T>> {
  private final String name;
  private final Type<T> type;

  While(Scope scope, String id, String name, Type<T> type) {
    super(scope, "while", id);
    this.name = name;
    this.type = type;
  }

  While<T> define(Value<T> initial, Function<Value<T>, Value<Boolean>> condition, BiFunction<Scope, Value<T>, Value<T>> build) {
    String continues = scope.root().unusedVariable();
    fields.addProperty("condition", continues);
    addMapParam("loop_params", Json.object(name, initial.toParam(this), continues, condition.apply(initial).toParam(this)));
    Value<T> next = build.apply(body, body.variable(name, type));
    Step<?>[] earlier = body.steps.toArray(Step<?>[]::new);
    body.noop(id + "_next").after(earlier).param(continues, condition.apply(next)).param(name, next);
    return this;
  }

  /** The value that the last iteration returned, or the initial value if there was none. */
  public Value<T> last() {
    String code = "params.getFromWhile(" + Sel.quote(id) + ", " + Sel.quote(name) + ")";
    return new Value<>(type, reader -> reader.read(this, type, code));
  }
}
