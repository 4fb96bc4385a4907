package tutti;

import com.google.gson.JsonObject;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** A step that does one piece of work. It is not retried after an error unless you call {@link #retries}. */
public final class Task extends Step<Task> {
  Task(Scope scope, String id, String type) {
    super(scope, "step", id);
    fields.addProperty("type", type);
    Json.child(fields, "retry_policy").addProperty("error_retry_limit", 0);
  }

  /** Adds a parameter. A process receives it as an environment variable. */
  public Task param(String name, Value<?> value) {
    addParam(name, value.toParam(this));
    return this;
  }

  /** Adds a parameter that is a map, such as {@code env}, {@code http} or {@code kubernetes}. */
  public Task param(String name, Map<String, ? extends Value<?>> entries) {
    var params = new JsonObject();
    new TreeMap<String, Value<?>>(entries).forEach((key, value) -> params.add(key, value.toParam(this)));
    addMapParam(name, params);
    return this;
  }

  /** Declares an output that the step reports, or refers to one of its parameters. */
  public <T> Output<T> output(String name, Type<T> type) {
    return new Output<>(this, name, type);
  }

  /** Retries the step after an error, with a fixed backoff that is rounded up to seconds. */
  public Task retries(int limit, Duration backoff) {
    JsonObject policy = Json.child(fields, "retry_policy");
    policy.addProperty("error_retry_limit", limit);
    policy.add("backoff", Json.object("type", "FIXED_BACKOFF", "error_retry_backoff_in_secs", backoff.plusMillis(999).toSeconds()));
    return this;
  }

  /** Passes a stored secret under the name {@code variable}. */
  public Task secret(String variable, String secret) {
    Json.child(fields, "secrets").add(variable, Json.object("secret", secret));
    return this;
  }

  /** Ships files and directories with the step. They are read now, and appear under their own names in its working directory. */
  public Task bundle(Path... paths) {
    Bundle bundle = Bundle.pack(List.of(paths));
    param("bundle", Value.of("blob:sha256:" + bundle.sha256()));
    scope.root().bundles.put(bundle.sha256(), bundle);
    return this;
  }
}
