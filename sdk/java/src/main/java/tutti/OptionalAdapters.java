package tutti;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.TypeAdapter;
import com.google.gson.TypeAdapterFactory;
import com.google.gson.reflect.TypeToken;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonWriter;
import java.io.IOException;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;

/** An optional value is its content, or else null. A record's optional component is also empty if it is missing. */
final class OptionalAdapters implements TypeAdapterFactory {
  static boolean isOptional(Class<?> type) {
    return Set.of(Optional.class, OptionalInt.class, OptionalLong.class, OptionalDouble.class).contains(type);
  }

  @Override
  @SuppressWarnings("unchecked")
  public <T> TypeAdapter<T> create(Gson gson, TypeToken<T> token) {
    Class<?> type = token.getRawType();
    if (isOptional(type)) {
      return (TypeAdapter<T>) optionalAdapter(gson, token);
    }
    List<String> names = !type.isRecord() ? List.of()
        : Stream.of(type.getRecordComponents()).filter(component -> isOptional(component.getType())).map(RecordComponent::getName).toList();
    return names.isEmpty() ? null : recordAdapter(gson.getDelegateAdapter(this, token), gson.getAdapter(JsonElement.class), names);
  }

  private static TypeAdapter<?> optionalAdapter(Gson gson, TypeToken<?> token) {
    if (token.getRawType() == OptionalInt.class) {
      return wrapping(gson.getAdapter(Integer.class), value -> value == null ? OptionalInt.empty() : OptionalInt.of(value),
          (OptionalInt optional) -> optional.isPresent() ? optional.getAsInt() : null);
    }
    if (token.getRawType() == OptionalLong.class) {
      return wrapping(gson.getAdapter(Long.class), value -> value == null ? OptionalLong.empty() : OptionalLong.of(value),
          (OptionalLong optional) -> optional.isPresent() ? optional.getAsLong() : null);
    }
    if (token.getRawType() == OptionalDouble.class) {
      return wrapping(gson.getAdapter(Double.class), value -> value == null ? OptionalDouble.empty() : OptionalDouble.of(value),
          (OptionalDouble optional) -> optional.isPresent() ? optional.getAsDouble() : null);
    }
    return optionalOf(gson.getAdapter(TypeToken.get(
        token.getType() instanceof ParameterizedType generic ? generic.getActualTypeArguments()[0] : Object.class)));
  }

  private static <V> TypeAdapter<Optional<V>> optionalOf(TypeAdapter<V> content) {
    return wrapping(content, Optional::ofNullable, optional -> optional.orElse(null));
  }

  private static <O, V> TypeAdapter<O> wrapping(TypeAdapter<V> content, Function<V, O> wrap, Function<O, V> unwrap) {
    return new TypeAdapter<>() {
      @Override
      public void write(JsonWriter out, O optional) throws IOException {
        content.write(out, optional == null ? null : unwrap.apply(optional));
      }

      @Override
      public O read(JsonReader in) throws IOException {
        return wrap.apply(content.read(in));
      }
    };
  }

  private static <R> TypeAdapter<R> recordAdapter(TypeAdapter<R> plain, TypeAdapter<JsonElement> trees, List<String> optionalNames) {
    return new TypeAdapter<>() {
      @Override
      public void write(JsonWriter out, R value) throws IOException {
        plain.write(out, value);
      }

      @Override
      public R read(JsonReader in) throws IOException {
        JsonElement tree = trees.read(in);
        if (tree instanceof JsonObject fields) {
          optionalNames.forEach(name -> fields.asMap().putIfAbsent(name, JsonNull.INSTANCE));
        }
        return plain.fromJson(tree.toString()); // fromJsonTree would truncate 1.5 to 1.
      }
    };
  }
}
