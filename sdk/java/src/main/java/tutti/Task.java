package tutti;

import com.google.gson.JsonObject;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** A step that does one piece of work. It is not retried after an error unless you call {@link #retry}. */
public final class Task extends Step<Task> {
  private final JsonObject defaultRetry = Retry.errors(0).toJson();

  Task(Scope scope, String id, String type) {
    super(scope, "step", id);
    fields.addProperty("type", type);
    fields.add("retry", defaultRetry);
  }

  boolean hasDefaultRetry() {
    return fields.get("retry") == defaultRetry;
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

  /** Sets how often the step is retried after each kind of failure, and the backoff. */
  public Task retry(Retry retry) {
    return field("retry", retry.toJson());
  }

  /** Retries the step after an error. Unlike that of {@link #retry}, the backoff, which is rounded up to seconds, applies only to errors. */
  public Task retries(int limit, Duration backoff) {
    fields.remove("retry");
    JsonObject policy = Json.child(fields, "retry_policy");
    policy.addProperty("error_retry_limit", limit);
    policy.add("backoff", Json.object("type", "FIXED_BACKOFF", "error_retry_backoff_in_secs", Retry.seconds(backoff)));
    return this;
  }

  /** Passes a stored secret under the name {@code variable}. */
  public Task secret(String variable, String secret) {
    Json.child(fields, "secrets").add(variable, Json.object("secret", secret));
    return this;
  }

  /**
   * Ships files and directories with the step. They are read now, and appear under their own names in its working directory. A directory is
   * shipped without hidden files, caches, files that usually hold credentials, and what .gitignore and .tuttiignore files exclude.
   * Its other files must be tracked by Git, or have a line {@code !NAME} in .tuttiignore. Outside Git, a private server also gets the rest.
   */
  public Task bundle(Path... paths) {
    return ship(Bundle.pack(List.of(paths), BundleFiles.Use.FILES));
  }

  Task ship(Bundle bundle) {
    param("bundle", Value.of("blob:sha256:" + bundle.sha256()));
    scope.root().bundles.put(bundle.sha256(), bundle);
    return this;
  }
}
