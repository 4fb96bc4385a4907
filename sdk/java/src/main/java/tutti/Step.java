package tutti;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/** What all kinds of steps have in common. {@code S} is the kind, so that calls can be chained. */
public abstract sealed class Step<S extends Step<S>> permits Task, Loop, Subworkflow {
  final String id;
  final Scope scope;
  final JsonObject fields;
  final Set<Step<?>> upstream = new LinkedHashSet<>();
  private final String kind;
  private final Map<String, String> passedNames = new HashMap<>();

  Step(Scope scope, String kind, String id) {
    this.scope = scope;
    this.kind = kind;
    this.id = id;
    fields = Json.object("id", id, "params", new JsonObject());
  }

  /** The ID of the step. */
  public String id() {
    return id;
  }

  /** Runs this step after others whose outputs it does not read. A step in a branch that was not taken counts as finished. */
  public S after(Step<?>... others) {
    for (Step<?> other : others) {
      waitFor(other);
    }
    return self();
  }

  /**
   * Holds this step until the signal has an event with these parameters. Each is a {@link Value}, a string or an integer. One can be a
   * {@link Window#range} of days, which waits for an event of each day.
   */
  public S waitForSignal(String signal, Map<String, ?> params) {
    JsonObject dependency = Json.object("name", Sel.escape(signal), "any_date_format", true);
    new TreeMap<String, Object>(params).forEach((name, value) -> {
      Json.child(dependency, "match_params").add(name, Json.object("param", awaitedValue(name, value).toParam(this), "operator", "="));
      if (value instanceof Window window) {
        Json.child(dependency, "offsets").add(name, Json.GSON.toJsonTree(window.offsets));
      }
    });
    if (!fields.has("signal_dependencies")) {
      fields.add("signal_dependencies", new JsonArray());
    }
    fields.getAsJsonArray("signal_dependencies").add(dependency);
    return self();
  }

  private Value<?> awaitedValue(String name, Object value) {
    if ((value instanceof Window window ? window.rangeKey : value) instanceof Value<?> known) {
      return known;
    }
    if (value instanceof String text) {
      return Value.of(text);
    }
    if (value instanceof Integer || value instanceof Long) {
      return Value.of(((Number) value).longValue());
    }
    throw new DefinitionException("step " + id + ": the signal parameter " + name + " must be a Value, a string, an integer or a plain Window.range");
  }

  /** Limits how long an attempt may take. The limit is rounded up to seconds. */
  public S timeout(Duration timeout) {
    fields.addProperty("timeout", Math.max(1, timeout.plusMillis(999).toSeconds()));
    return self();
  }

  /** Lets later runs reuse the result of a shell, Python, JAR or SQL step for this long, if its inputs are the same. */
  public S cache(Duration ttl) {
    var cache = new JsonObject();
    cache.addProperty("ttl", ttl.toSeconds());
    fields.add("cache", cache);
    return self();
  }

  /** Sets the tags, to which concurrency limits apply. */
  public S tags(String... tags) {
    fields.add("tags", Json.GSON.toJsonTree(Stream.of(tags).map(tag -> Map.of("name", tag)).toList()));
    return self();
  }

  /** Adds a concurrency or rate limit. */
  public S limit(Limit limit) {
    if (!fields.has("limits")) {
      fields.add("limits", new JsonArray());
    }
    JsonArray limits = fields.getAsJsonArray("limits");
    JsonObject entry = limit.fields.deepCopy();
    var names = new ArrayList<String>();
    for (Value<?> value : limit.key) {
      String name = "tutti_limit_" + limits.size() + "_" + names.size();
      Json.child(fields, "params").add(name, value.toParam(this));
      names.add(name);
    }
    if (!names.isEmpty()) {
      entry.addProperty("key", String.join(",", names));
    }
    limits.add(entry);
    return self();
  }

  /** Lets the run continue if this step fails. */
  public S ignoreFailure() {
    fields.addProperty("failure_mode", "IGNORE_FAILURE");
    return self();
  }

  /** Sets the outcomes of the upstream steps with which this step runs. */
  public S triggerRule(TriggerRule rule) {
    fields.addProperty("trigger_rule", rule.name());
    return self();
  }

  /** Makes this step the teardown of a setup step: it runs if the setup has succeeded, even if its other upstream steps fail. */
  public S teardownOf(Step<?> setup) {
    if (setup.scope != scope) {
      throw new DefinitionException("step " + id + ": its setup " + setup.id + " must be in the same workflow or loop body");
    }
    after(setup);
    setup.fields.addProperty("lifecycle", "SETUP");
    fields.addProperty("lifecycle", "TEARDOWN");
    return self();
  }

  /** Sets any other key of a step in strict YAML or JSON, such as {@code announce} or {@code on_failure}, from maps, lists and scalars. */
  public S field(String name, Object value) {
    if (Set.of("id", "params", "steps", "transition").contains(name)) {
      throw new DefinitionException("step " + id + ": the builder writes the field " + name);
    }
    if (name.equals("retry") || name.equals("retry_policy")) {
      fields.remove(name.equals("retry") ? "retry_policy" : "retry");
    }
    fields.add(name, Json.GSON.toJsonTree(value));
    return self();
  }

  @SuppressWarnings("unchecked")
  private S self() {
    return (S) this;
  }

  String kind() {
    return kind;
  }

  void addParam(String name, JsonObject param) {
    if (fields.getAsJsonObject("params").has(name)) {
      throw new DefinitionException("step " + id + " already has the parameter " + name);
    }
    fields.getAsJsonObject("params").add(name, param);
  }

  void addMapParam(String name, JsonObject entries) {
    addParam(name, Json.object("type", "MAP", "value", entries));
  }

  /** The loops around this step from the outermost, and then the step. */
  private List<Step<?>> path() {
    List<Step<?>> path = scope.loop == null ? new ArrayList<>() : scope.loop.path();
    path.add(this);
    return path;
  }

  /** If the steps are in different loops, the loops are ordered instead. Returns the one that waits. */
  private Step<?> waitFor(Step<?> other) {
    if (other.scope.root() != scope.root()) {
      throw new DefinitionException("step " + id + " refers to the step " + other.id + " of another workflow");
    }
    List<Step<?>> ours = path();
    List<Step<?>> theirs = other.path();
    for (int level = 0; level < Math.min(ours.size(), theirs.size()); level++) {
      if (ours.get(level) != theirs.get(level)) {
        ours.get(level).upstream.add(theirs.get(level));
        return ours.get(level);
      }
    }
    throw new DefinitionException("step " + id + " cannot wait for " + other.id + ", which is the step itself, its loop or part of its body");
  }

  /** The expression for a value of another step. {@code code} is valid beside that step, so a loop passes the value to its iterations. */
  String read(Step<?> producer, Type<?> type, String code) {
    Step<?> waiting = waitFor(producer);
    if (!producer.scope.contains(scope)) {
      throw new DefinitionException("step " + id + " reads an output of " + producer.id + " outside its loop or branch; use collect or choose");
    }
    if (waiting == this) {
      return code;
    }
    String name = waiting.passedNames.computeIfAbsent(type + code, key -> {
      String unused = scope.root().unusedVariable();
      waiting.addParam(unused, Value.expressionParam(type, code));
      return unused;
    });
    return "params[" + Sel.quote(name) + "]";
  }
}
