package tutti;

import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import javax.net.ssl.SSLContext;

/**
 * The client. It is thread-safe; create one and share it.
 *
 * <p>After a broken connection or an overload, a request is retried on the next server. Every request is idempotent, so a retry never
 * starts a second run or creates a second version.
 */
public final class Tutti {
  private static final int PIECE_BYTES = 1 << 20;
  private static final int UPLOAD_RESTARTS_MAX = 5;

  private final Transport transport;

  private Tutti(Transport transport) {
    this.transport = transport;
  }

  /** A client for the server that the CLI would use: {@code TUTTI_SERVER}, the current context, or {@code 127.0.0.1:8080}. */
  public static Tutti fromEnvironment() {
    return builder().build();
  }

  /** Configures a client. What you do not set comes from the environment. */
  public static Builder builder() {
    return new Builder();
  }

  /** Uploads the workflow's bundles and stores its definition. An unchanged definition keeps its version. */
  public Deployment push(Workflow workflow) {
    return deploy(workflow, "");
  }

  /** Pushes only if the plan still holds. */
  public Deployment push(Workflow workflow, PushPlan plan) {
    return deploy(workflow, precondition("plan_id", plan.planId()));
  }

  /** Pushes only if that is still the latest version. With 0, the workflow must not exist. */
  public Deployment push(Workflow workflow, long expectedVersion) {
    return deploy(workflow, precondition("expected_version", expectedVersion));
  }

  /** What {@link #push(Workflow)} would do. Changes nothing. */
  public PushPlan planPush(Workflow workflow) {
    return Plans.read(postDefinition(workflow.definition(), "&" + Plans.dryRun(transport)), PushPlan.class);
  }

  /** The request ID keeps a retry after a lost response from conflicting with the first request. */
  private String precondition(String name, Object value) {
    return "&request_id=" + UUID.randomUUID() + "&" + Plans.option(transport, name, value);
  }

  private Deployment deploy(Workflow workflow, String query) {
    JsonObject definition = workflow.definition();
    workflow.bundles.values().forEach(bundle -> upload(workflow.id(), bundle));
    JsonObject metadata = Json.child(Json.child(postDefinition(definition, query), "workflow_definition"), "metadata");
    return new Deployment(transport, workflow.id(), Json.string(metadata, "workflow_version_id"));
  }

  private JsonObject postDefinition(JsonObject definition, String query) {
    String path = "/workflows?if_changed=true" + query;
    try {
      return transport.call("POST", path, definition);
    } catch (ApiException.BadRequest error) {
      // Only a new workflow on a server without authentication needs an owner. Any other push must not change it.
      if (!error.reason().equals("owner_required")) {
        throw isOldServer() ? error.explained("the server is too old for this library; upgrade it to release 0.4.0 or later.") : error;
      }
      Json.child(definition, "properties").addProperty("owner", transport.user.isEmpty() ? "anonymous" : transport.user);
      return transport.call("POST", path, definition);
    }
  }

  /** Release 0.3.0 reports the version 0.2.0. */
  private boolean isOldServer() {
    try {
      return Json.string(transport.get("/node"), "version").matches("0\\.[12]\\..*");
    } catch (TuttiException error) {
      return false; // The caller may lack the role to read the version.
    }
  }

  private void upload(String workflowId, Bundle bundle) {
    byte[] bytes = bundle.bytes();
    String path = Transport.path("workflows", workflowId, "blobs", bundle.sha256()) + "?size=" + bytes.length + "&upload=" + UUID.randomUUID();
    int offset = 0;
    for (int restarts = 0; restarts <= UPLOAD_RESTARTS_MAX; ) {
      byte[] piece = Arrays.copyOfRange(bytes, offset, Math.min(bytes.length, offset + PIECE_BYTES));
      JsonObject progress = transport.call("PUT", path + "&offset=" + offset, piece);
      if (progress.get("complete").getAsBoolean()) {
        return;
      }
      int next = progress.get("offset").getAsInt();
      restarts += next <= offset ? 1 : 0;
      offset = next;
    }
    throw new TuttiException("the server lost an upload repeatedly; try again");
  }

  /** The default version of a workflow that is already on the server. Sends no request. */
  public Deployment workflow(String workflowId) {
    return new Deployment(transport, workflowId, "default");
  }

  /** The latest run of an instance. */
  public Run run(String workflowId, long instanceId) {
    JsonObject status = transport.get(Transport.path("workflows", workflowId, "instances", instanceId, "runs", "latest", "status"));
    return new Run(transport, workflowId, status);
  }

  /** What {@link #startBulkAction(BulkRequest)} would do. Changes nothing. */
  public BulkPlan planBulkAction(BulkRequest request) {
    return Plans.read(transport.call("POST", "/bulk-actions?" + Plans.dryRun(transport), request.newBody()), BulkPlan.class);
  }

  /** Stores a bulk action, which the server then applies. Does not wait, and returns up to 1,000 items. The ID is 0 if nothing matches. */
  public BulkAction startBulkAction(BulkRequest request) {
    return BulkResponses.created(transport.call("POST", "/bulk-actions", request.newBody()));
  }

  /** Stores a bulk action only if the plan, which was made for the same request, still holds. */
  public BulkAction startBulkAction(BulkRequest request, BulkPlan plan) {
    String path = "/bulk-actions?" + Plans.option(transport, "plan_id", plan.planId());
    return BulkResponses.created(transport.call("POST", path, request.newBody()));
  }

  /** The current state of a bulk action, with all its items. */
  public BulkAction bulkAction(long bulkActionId) {
    return BulkResponses.withAllItems(transport, transport.get(Transport.path("bulk-actions", bulkActionId)));
  }

  /** Waits until no item is left, or throws {@link WaitTimeoutException}. Failed items cause no exception. */
  public BulkAction awaitBulkAction(long bulkActionId, Duration timeout) {
    long start = System.nanoTime();
    for (long delay = 20; ; delay = Math.min(delay * 2, 1000)) {
      long sent = System.nanoTime();
      String path = Transport.path("bulk-actions", bulkActionId) + "?wait_ms=" + Run.waitMillis(timeout.minusNanos(sent - start));
      JsonObject action = transport.get(path);
      if (!Json.string(action, "status").equals("IN_PROGRESS")) {
        return BulkResponses.withAllItems(transport, action);
      }
      if (timeout.minusNanos(System.nanoTime() - start).isNegative()) {
        throw new WaitTimeoutException("bulk action " + bulkActionId + " is still IN_PROGRESS after " + timeout);
      }
      // A server that has too many waiting requests responds immediately.
      Transport.sleep(Math.max(0, delay - (System.nanoTime() - sent) / 1_000_000));
    }
  }

  /** Cancels the items of a bulk action that have not been applied. */
  public BulkAction cancelBulkAction(long bulkActionId) {
    return BulkResponses.withAllItems(transport, transport.call("POST", Transport.path("bulk-actions", bulkActionId, "actions", "cancel"), null));
  }

  /** Sends a signal event, whose parameters are strings and integers. An event with the same name and parameters counts once. */
  public void signal(String name, Map<String, ?> params) {
    try {
      transport.call("POST", "/signals?strict=true", Json.object("name", name, "params", params));
    } catch (ApiException.Conflict duplicate) {
      // The event is stored, perhaps by an attempt whose response was lost.
    }
  }

  /** Configures a worker. The components of {@code input} are the step's parameters, and those of the handler's result are its outputs. */
  public <I extends Record> Worker.Builder worker(String stepType, Class<I> input, Worker.Handler<I> handler) {
    return new Worker.Builder(transport, stepType, job -> handler.handle(Json.toRecord(job.params(), input), job));
  }

  /** The settings of a client. */
  public static final class Builder {
    private List<String> servers = List.of();
    private String context;
    private String token;
    private String user;
    private SSLContext tls;
    private Duration retryTimeout = Duration.ofSeconds(60);

    private Builder() {}

    /** Sets the URL of a server, or of several nodes of a cluster. */
    public Builder servers(String... urls) {
      servers = List.of(urls);
      return this;
    }

    /** Uses a context that the CLI has saved. */
    public Builder context(String name) {
      context = name;
      return this;
    }

    /** Sets the bearer token. */
    public Builder token(String bearerToken) {
      token = bearerToken;
      return this;
    }

    /** Sets the user name for a server without authentication. */
    public Builder user(String name) {
      user = name;
      return this;
    }

    /** Sets the trusted certificate authorities and the client certificate. */
    public Builder sslContext(SSLContext sslContext) {
      tls = sslContext;
      return this;
    }

    /** Sets for how long a request is retried after its first failure. The default is one minute. */
    public Builder retryTimeout(Duration timeout) {
      retryTimeout = timeout;
      return this;
    }

    /** Creates the client. Sends no request. */
    public Tutti build() {
      return new Tutti(new Transport(new Settings(servers, context, token, System.getenv()), user, tls, retryTimeout));
    }
  }
}
