package tutti;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import java.util.Map;

/** The server rejected a request. Decide by the subclass or by {@link #reason()}, never by the message. */
public class ApiException extends TuttiException {
  private static final long serialVersionUID = 1;

  private final int status;
  private final String problem;

  ApiException(int status, JsonObject problem) {
    super(messageOf(status, problem));
    this.status = status;
    this.problem = problem.toString();
  }

  static ApiException of(int status, String body) {
    JsonObject problem;
    try {
      problem = JsonParser.parseString(body).getAsJsonObject();
    } catch (JsonParseException | IllegalStateException error) {
      problem = new JsonObject(); // A proxy may respond with HTML.
    }
    return switch (Json.string(problem, "reason")) {
      case "invalid_definition", "owner_required" -> new InvalidDefinition(status, problem);
      case "invalid_parameter" -> new InvalidParameter(status, problem);
      case "invalid_state" -> new Conflict(status, problem);
      case "cursor_expired" -> new CursorExpired(status, problem);
      case "state_changed" -> new StateChanged(status, problem);
      case "workflow_not_found", "version_not_found", "instance_not_found", "run_not_found", "run_expired" -> new NotFound(status, problem);
      default -> byStatus(status, problem);
    };
  }

  private static ApiException byStatus(int status, JsonObject problem) {
    return switch (status) {
      case 400, 415, 422 -> new BadRequest(status, problem);
      case 401 -> new NotAuthenticated(status, problem);
      case 403 -> new PermissionDenied(status, problem);
      case 404 -> new NotFound(status, problem);
      case 409, 412 -> new Conflict(status, problem);
      case 413 -> new TooLarge(status, problem);
      case 408, 429, 502, 503, 504 -> new Unavailable(status, problem);
      default -> new ApiException(status, problem);
    };
  }

  private static String messageOf(int status, JsonObject problem) {
    String detail = Json.string(problem, problem.has("detail") ? "detail" : "message");
    var message = new StringBuilder(detail.isEmpty() ? "the server responded with status " + status : detail);
    if (problem.get("errors") instanceof JsonArray errors) {
      errors.asList().stream().filter(JsonElement::isJsonPrimitive).map(JsonElement::getAsString).filter(error -> !detail.contains(error))
          .forEach(error -> message.append('\n').append(error));
    }
    return message.toString();
  }

  /** The HTTP status. */
  public int status() {
    return status;
  }

  /** The reason code, such as {@code workflow_not_found}, or an empty string. */
  public String reason() {
    return Json.string(JsonParser.parseString(problem).getAsJsonObject(), "reason");
  }

  /** The details of the reason. */
  public Map<String, Object> fields() {
    return Json.toMap(Json.child(JsonParser.parseString(problem).getAsJsonObject(), "fields"));
  }

  /** Changes after the cursor of a subscription are no longer stored. */
  public static class CursorExpired extends Conflict {
    private static final long serialVersionUID = 1;

    CursorExpired(int status, JsonObject problem) {
      super(status, problem);
    }
  }

  /** The request is invalid. */
  public static class BadRequest extends ApiException {
    private static final long serialVersionUID = 1;

    BadRequest(int status, JsonObject problem) {
      super(status, problem);
    }
  }

  /** The server rejected a definition. */
  public static class InvalidDefinition extends BadRequest {
    private static final long serialVersionUID = 1;

    InvalidDefinition(int status, JsonObject problem) {
      super(status, problem);
    }
  }

  /** An argument of a start or restart is invalid. */
  public static class InvalidParameter extends BadRequest {
    private static final long serialVersionUID = 1;

    InvalidParameter(int status, JsonObject problem) {
      super(status, problem);
    }
  }

  /** The request has no valid credential. */
  public static class NotAuthenticated extends ApiException {
    private static final long serialVersionUID = 1;

    NotAuthenticated(int status, JsonObject problem) {
      super(status, problem);
    }
  }

  /** The caller lacks a role. */
  public static class PermissionDenied extends ApiException {
    private static final long serialVersionUID = 1;

    PermissionDenied(int status, JsonObject problem) {
      super(status, problem);
    }
  }

  /** The workflow, run or step does not exist, or retention has deleted it. */
  public static class NotFound extends ApiException {
    private static final long serialVersionUID = 1;

    NotFound(int status, JsonObject problem) {
      super(status, problem);
    }
  }

  /** The request conflicts with an earlier one, or with the current status. */
  public static class Conflict extends ApiException {
    private static final long serialVersionUID = 1;

    Conflict(int status, JsonObject problem) {
      super(status, problem);
    }
  }

  /** A plan or another precondition no longer holds. Nothing was changed. */
  public static class StateChanged extends Conflict {
    private static final long serialVersionUID = 1;

    StateChanged(int status, JsonObject problem) {
      super(status, problem);
    }

    /** The user who made the change, or an empty string if none is known. */
    public String changedBy() {
      return String.valueOf(fields().getOrDefault("changed_by", ""));
    }
  }

  /** A size limit was exceeded. */
  public static class TooLarge extends ApiException {
    private static final long serialVersionUID = 1;

    TooLarge(int status, JsonObject problem) {
      super(status, problem);
    }
  }

  /** The server stayed overloaded or unavailable for as long as the request was retried. */
  public static class Unavailable extends ApiException {
    private static final long serialVersionUID = 1;

    Unavailable(int status, JsonObject problem) {
      super(status, problem);
    }
  }
}
