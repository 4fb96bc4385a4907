package tutti;

import com.google.gson.JsonObject;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.UUID;

/** A version of a workflow on the server. */
public final class Deployment {
  private final Transport transport;
  private final String workflowId;
  private final String version;

  Deployment(Transport transport, String workflowId, String version) {
    this.transport = transport;
    this.workflowId = workflowId;
    this.version = version;
  }

  /** The number of the version, or {@code default}. */
  public String version() {
    return version;
  }

  /** Starts a run. */
  public Run start(Argument... arguments) {
    return start(UUID.randomUUID(), arguments);
  }

  /** Starts a run, or returns the run that was already started with this idempotency key. */
  public Run startOnce(String key, Argument... arguments) {
    return start(UUID.nameUUIDFromBytes(key.getBytes(StandardCharsets.UTF_8)), arguments);
  }

  private Run start(UUID requestId, Argument... arguments) {
    JsonObject body = Json.object("initiator", Map.of("type", "manual"), "request_id", requestId.toString(), "run_params", runParams(arguments));
    String path = Transport.path("workflows", workflowId, "versions", version, "actions", "start") + "?existing_ids=true&validate=true";
    return new Run(transport, workflowId, transport.call("POST", path, body));
  }

  static JsonObject runParams(Argument... arguments) {
    var params = new JsonObject();
    for (Argument argument : arguments) {
      if (params.has(argument.name)) {
        throw new IllegalArgumentException("the argument " + argument.name + " is set twice");
      }
      params.add(argument.name, argument.param);
    }
    return params;
  }
}
