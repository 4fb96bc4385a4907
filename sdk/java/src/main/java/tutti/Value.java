package tutti;

import com.google.gson.JsonObject;
import java.util.Objects;
import java.util.function.Function;

/** A value that is known when the workflow runs. A step that reads it runs after the steps that produce it. See also {@link Values}. */
public sealed class Value<T> permits Param, Output {
  final Type<T> type;
  private final Function<Step<?>, String> code;
  private final T constant;

  Value(Type<T> type, Function<Step<?>, String> code) {
    this(type, code, null);
  }

  private Value(Type<T> type, Function<Step<?>, String> code, T constant) {
    this.type = type;
    this.code = code;
    this.constant = constant;
  }

  /** A constant of any type. Strings are taken literally. */
  public static <T> Value<T> of(Type<T> type, T value) {
    String code = Sel.literal(type, Objects.requireNonNull(value, "a value cannot be null"));
    return new Value<>(type, reader -> code, value);
  }

  /** An integer constant. */
  public static Value<Long> of(long value) {
    return of(Type.LONG, value);
  }

  /** A decimal constant. */
  public static Value<Double> of(double value) {
    return of(Type.DOUBLE, value);
  }

  /** A boolean constant. */
  public static Value<Boolean> of(boolean value) {
    return of(Type.BOOLEAN, value);
  }

  /** A string constant. */
  public static Value<String> of(String value) {
    return of(Type.STRING, value);
  }

  /** Whether this value equals another. */
  public Value<Boolean> is(Value<T> other) {
    return Values.expression(Type.BOOLEAN, "{0} == {1}", this, other);
  }

  /** Whether this value equals a constant. */
  public Value<Boolean> is(T other) {
    return is(of(type, other));
  }

  /** This value as a string. A list becomes JSON. */
  public Value<String> asString() {
    return Values.expression(Type.STRING, type.toString().endsWith("_ARRAY") ? "Util.toJson({0})" : "'' + {0}", this);
  }

  /** The expression by which a step reads this value. Also makes the step depend on the producers. */
  String code(Step<?> reader) {
    return code.apply(reader);
  }

  static JsonObject expressionParam(Type<?> type, String code) {
    JsonObject param = Json.object("type", type.toString(), "expression", code);
    // Otherwise a branch that an iteration has not taken adds a zero.
    if (code.contains("params.getFromForeach(")) {
      param.addProperty("taken_only", true);
    }
    return param;
  }

  JsonObject toParam(Step<?> reader) {
    if (constant == null) {
      return expressionParam(type, code(reader));
    }
    // Only a value with a dollar sign needs the field literal.
    return constant.toString().contains("$") ? Json.object("literal", constant) : Json.object("type", type.toString(), "value", constant);
  }
}
