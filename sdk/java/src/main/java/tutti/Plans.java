package tutti;

import com.google.gson.FieldNamingPolicy;
import com.google.gson.Gson;
import com.google.gson.JsonObject;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;

/** The query parameters of dry runs and preconditions. Each is returned only if the server would not ignore it. */
final class Plans {
  private static final Gson GSON = Json.GSON.newBuilder().setFieldNamingPolicy(FieldNamingPolicy.LOWER_CASE_WITH_UNDERSCORES).create();

  private Plans() {}

  static String dryRun(Transport transport) {
    return option(transport, "dry_run", "true");
  }

  static String option(Transport transport, String name, Object value) {
    transport.requireSupportedServer(Transport.REQUEST_TIMEOUT, transport.retryTimeout);
    return name + "=" + URLEncoder.encode(value.toString(), StandardCharsets.UTF_8);
  }

  static <R extends Record> R read(JsonObject response, Class<R> type) {
    return GSON.fromJson(response, type);
  }
}
