package tutti;

import com.google.gson.JsonObject;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;

/** Reads bulk actions from the responses of the server. */
final class BulkResponses {
  private BulkResponses() {}

  /** If nothing matches, the server stores no action and returns the empty plan. */
  static BulkAction created(JsonObject response) {
    if (!response.has("bulk_action_id")) {
      response.addProperty("status", "COMPLETED");
    }
    return Plans.read(response, BulkAction.class);
  }

  static BulkAction withAllItems(Transport transport, JsonObject firstPage) {
    String path = Transport.path("bulk-actions", Json.string(firstPage, "bulk_action_id"));
    String cursor = Json.string(firstPage, "next_cursor");
    while (!cursor.isEmpty()) {
      JsonObject page = transport.get(path + "?cursor=" + URLEncoder.encode(cursor, StandardCharsets.UTF_8));
      firstPage.getAsJsonArray("items").addAll(page.getAsJsonArray("items"));
      cursor = Json.string(page, "next_cursor");
    }
    return Plans.read(firstPage, BulkAction.class);
  }
}
