package tutti;

import com.google.gson.JsonElement;
import java.util.List;
import java.util.function.Function;

/** The type of a parameter or output, and its Java class. */
public final class Type<T> {
  public static final Type<Long> LONG = new Type<>("LONG", null, json -> json.getAsBigDecimal().longValueExact());
  public static final Type<Double> DOUBLE = new Type<>("DOUBLE", null, JsonElement::getAsDouble);
  public static final Type<Boolean> BOOLEAN = new Type<>("BOOLEAN", null, Type::readBoolean);
  public static final Type<String> STRING = new Type<>("STRING", null, JsonElement::getAsString);
  public static final Type<List<Long>> LONGS = LONG.list();
  public static final Type<List<Double>> DOUBLES = DOUBLE.list();
  public static final Type<List<Boolean>> BOOLEANS = BOOLEAN.list();
  public static final Type<List<String>> STRINGS = STRING.list();

  private final String name;
  private final Type<?> item;
  private final Function<JsonElement, T> reader;

  private Type(String name, Type<?> item, Function<JsonElement, T> reader) {
    this.name = name;
    this.item = item;
    this.reader = reader;
  }

  private static Boolean readBoolean(JsonElement json) {
    if (!json.getAsJsonPrimitive().isBoolean()) {
      throw new IllegalStateException("not a boolean");
    }
    return json.getAsBoolean();
  }

  @SuppressWarnings("unchecked")
  static <E> Type<E> itemOf(Type<List<E>> list) {
    return (Type<E>) list.item;
  }

  Type<List<T>> list() {
    if (item != null) {
      throw new DefinitionException("a parameter cannot hold a list of lists");
    }
    return new Type<>(name + "_ARRAY", this, json -> json.getAsJsonArray().asList().stream().map(reader).toList());
  }

  T read(JsonElement json) {
    return reader.apply(json);
  }

  /** The name in JSON definitions, such as {@code LONG_ARRAY}. */
  @Override
  public String toString() {
    return name;
  }
}
