package tutti;

import com.google.gson.JsonObject;

/** The value of a workflow parameter for one run. See {@link Param#set}. */
public final class Argument {
  final String name;
  final JsonObject param;

  private Argument(String name, JsonObject param) {
    this.name = name;
    this.param = param;
  }

  /** An argument for a workflow that is defined elsewhere. */
  public static <T> Argument of(String name, Type<T> type, T value) {
    return new Argument(name, Value.of(type, value).toParam(null));
  }
}
