package tutti;

/** An output of a step. Pass it to other steps, or read it from a finished run with {@link Run#get(Output)}. */
public final class Output<T> extends Value<T> {
  final Step<?> step;
  final String name;

  Output(Step<?> step, String name, Type<T> type) {
    super(type, reader -> reader.read(step, type, "params.getFromStep(" + Sel.quote(step.id) + ", " + Sel.quote(name) + ")"));
    this.step = step;
    this.name = name;
  }
}
