package tutti;

import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;

/**
 * The client. It is thread-safe; create one and share it.
 *
 * <p>After a broken connection or an overload, an idempotent request is retried on the next server. A retry never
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
    checkUndecidedFiles(workflow);
    return Plans.read(postDefinition(workflow.definition(), "&" + Plans.dryRun(transport)), PushPlan.class);
  }

  /** The request ID keeps a retry after a lost response from conflicting with the first request. */
  private String precondition(String name, Object value) {
    return "&request_id=" + UUID.randomUUID() + "&" + Plans.option(transport, name, value);
  }

  private Deployment deploy(Workflow workflow, String query) {
    JsonObject definition = workflow.definition();
    checkUndecidedFiles(workflow);
    workflow.bundles.values().forEach(bundle -> upload(workflow.id(), bundle));
    JsonObject metadata = Json.child(Json.child(postDefinition(definition, query), "workflow_definition"), "metadata");
    return new Deployment(transport, workflow.id(), Json.string(metadata, "workflow_version_id"));
  }

  private void checkUndecidedFiles(Workflow workflow) {
    var names = workflow.bundles.values().stream().flatMap(bundle -> bundle.undecided().stream()).map(String::valueOf).distinct().toList();
    if (!names.isEmpty() && TrackedFiles.isShared(transport)) {
      throw new DefinitionException("the server is shared, so others could download these files, which Git does not track: "
          + BundleFiles.listed(names) + ". Run `git add` in a checkout for those that steps need. Or list each in a .tuttiignore file beside it: "
          + "!NAME uploads a file or directory, and NAME leaves it out");
    }
  }

  private JsonObject postDefinition(JsonObject definition, String query) {
    String path = "/workflows?if_changed=true" + query;
    try {
      return transport.call("POST", path, definition);
    } catch (ApiException.BadRequest error) {
      // Only a new workflow on a server without authentication needs an owner. Any other push must not change it.
      if (!error.reason().equals("owner_required")) {
        throw error;
      }
      Json.child(definition, "properties").addProperty("owner", transport.user.isEmpty() ? "anonymous" : transport.user);
      return transport.call("POST", path, definition);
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
    JsonObject action = transport.awaitEnd(Transport.path("bulk-actions", bulkActionId), "bulk action " + bulkActionId, timeout);
    return BulkResponses.withAllItems(transport, action);
  }

  /** Cancels the items of a bulk action that have not been applied. */
  public BulkAction cancelBulkAction(long bulkActionId) {
    return BulkResponses.withAllItems(transport, transport.call("POST", Transport.path("bulk-actions", bulkActionId, "actions", "cancel"), null));
  }

  /** Sends a signal event, whose parameters are strings and integers. An event with the same name and parameters counts once. */
  public void signal(String name, Map<String, ?> params) {
    signal(name, params, null, null);
  }

  /** Sends a signal event. If it has a request ID, that identifies it instead of its parameters. The last two arguments can be null. */
  public SentSignal signal(String name, Map<String, ?> params, Map<String, ?> payload, String requestId) {
    JsonObject body = Json.object("name", name, "params", params, "payload", payload, "request_id", requestId);
    JsonObject event = transport.call("POST", "/signals?strict=true&existing=true", body);
    return new SentSignal(event.get("seq_id").getAsLong(), event.has("repeated"));
  }

  /** Prepares a request for any operation of the REST API. The path is percent-encoded; {@code /api/v3} in front is optional. */
  public Call call(String method, String path) {
    return new Call(transport, method, path);
  }

  /** Follows the runs and signals of a project after a stored cursor. An empty cursor means now, and an empty project means all. */
  public Subscription subscribe(String project, String cursor) {
    return new Subscription(transport, project, cursor);
  }

  /** The runs that match filters of {@code GET /runs}, such as {@code workflow}, {@code status} and {@code since}. */
  public Stream<Run> runs(Map<String, ?> filters) {
    return call("GET", "/runs").query(filters).objects().map(run -> Run.of(transport, run));
  }

  /** The waiting steps that match filters of {@code GET /approvals}, such as {@code workflow} and {@code id_prefix}. */
  public Stream<Approval> approvals(Map<String, ?> filters) {
    return call("GET", "/approvals").query(filters).objects().map(request -> new Approval(transport, request));
  }

  /** The state store of a workflow. Sends no request. */
  public StateStore state(String workflowId) {
    return new StateStore(transport, workflowId);
  }

  /**
   * Starts the missing runs between two dates or times; both are included. The settings are more fields of the REST request, such as
   * {@code concurrency} and {@code daily}. Returns the newest backfill in the range, or nothing if none was needed.
   */
  public Optional<Backfill> startBackfill(String workflowId, String from, String to, Map<String, ?> settings, Argument... arguments) {
    JsonObject body = Json.object("from", from, "to", to, "run_params", arguments.length == 0 ? null : Deployment.runParams(arguments));
    settings.forEach((name, value) -> body.add(name, Json.GSON.toJsonTree(value)));
    Call call = call("POST", Transport.path("workflows", workflowId, "actions", "backfill")).body(body);
    JsonObject range = (body.has("restart_failed") ? call : call.idempotent()).object();
    return Optional.ofNullable(range.get("backfill_id")).map(id -> backfill(workflowId, id.getAsLong()));
  }

  /** A stored backfill. Sends no request. */
  public Backfill backfill(String workflowId, long backfillId) {
    return new Backfill(transport, workflowId, backfillId);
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
