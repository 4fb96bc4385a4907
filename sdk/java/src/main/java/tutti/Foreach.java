package tutti;

import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Function;

/** A loop over a list. {@code R} is what the function that built the body returned. */
public final class Foreach<R> extends Loop<Foreach<R>> {
  private R result;

  Foreach(Scope scope, String id) {
    super(scope, "foreach", id);
  }

  <E> Foreach<R> define(String name, Value<List<E>> items, BiFunction<Scope, Value<E>, R> build) {
    addMapParam("loop_params", Json.object(name, items.toParam(this)));
    result = build.apply(body, body.variable(name, Type.itemOf(items.type)));
    return this;
  }

  /** Sets how many iterations run at the same time. */
  public Foreach<R> concurrency(int iterations) {
    return field("concurrency", iterations);
  }

  /** One value from each successful iteration, in order, for steps after the loop. */
  public <T> Value<List<T>> collect(Function<R, ? extends Value<T>> select) {
    Value<T> value = select.apply(result);
    Type<List<T>> type = value.type.list();
    Output<T> source = value instanceof Output<T> output && output.step.scope == body ? output
        : body.result(id + "_value" + body.steps.size(), value);
    String code = "params.getFromForeach(" + Sel.quote(id) + ", " + Sel.quote(source.step.id) + ", " + Sel.quote(source.name) + ")";
    return new Value<>(type, reader -> reader.read(this, type, code));
  }
}
