package tutti;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonPrimitive;
import com.google.gson.ToNumberPolicy;
import java.lang.reflect.RecordComponent;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** JSON helpers. No class of the JSON library appears in the public API. */
final class Json {
  static final Gson GSON = new GsonBuilder().disableHtmlEscaping().setObjectToNumberStrategy(ToNumberPolicy.LONG_OR_DOUBLE)
      .registerTypeAdapterFactory(new OptionalAdapters()).registerTypeAdapterFactory(new TimeAdapters())
      .registerTypeAdapterFactory(new DateAdapters()).create();

  private Json() {}

  /** An object of alternating names and values, without the null values. */
  static JsonObject object(Object... entries) {
    var object = new JsonObject();
    for (int i = 0; i < entries.length; i += 2) {
      if (entries[i + 1] != null) {
        object.add((String) entries[i], GSON.toJsonTree(entries[i + 1]));
      }
    }
    return object;
  }

  /** The object in a field, which is added if it is missing. */
  static JsonObject child(JsonObject parent, String name) {
    if (!(parent.get(name) instanceof JsonObject)) {
      parent.add(name, new JsonObject());
    }
    return parent.getAsJsonObject(name);
  }

  static String string(JsonObject object, String name) {
    return object.get(name) instanceof JsonPrimitive value ? value.getAsString() : "";
  }

  static List<JsonObject> objects(JsonObject object, String name) {
    return object.get(name) instanceof JsonArray array ? array.asList().stream().map(JsonElement::getAsJsonObject).toList() : List.of();
  }

  static Map<String, Object> toMap(JsonObject object) {
    var map = new LinkedHashMap<String, Object>();
    object.entrySet().forEach(entry -> map.put(entry.getKey(), GSON.fromJson(entry.getValue(), Object.class)));
    return Collections.unmodifiableMap(map);
  }

  /** Reads a record from parameters. Gson alone would turn a missing one into null or 0, and truncate 1.5 to 1. */
  static <R extends Record> R toRecord(JsonObject params, Class<R> type) {
    for (RecordComponent component : type.getRecordComponents()) {
      JsonElement value = params.get(component.getName());
      if (value == null || value.isJsonNull()) {
        if (OptionalAdapters.isOptional(component.getType())) {
          continue;
        }
        throw new NonRetryableException("the step has no parameter '" + component.getName() + "', which " + type.getSimpleName() + " requires");
      }
      try {
        GSON.fromJson(value.toString(), component.getGenericType());
      } catch (JsonParseException | NumberFormatException error) {
        throw new NonRetryableException("the parameter '" + component.getName() + "' is not a " + component.getGenericType().getTypeName(), error);
      }
    }
    return GSON.fromJson(params.toString(), type);
  }
}
