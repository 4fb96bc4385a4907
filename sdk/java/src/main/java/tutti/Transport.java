package tutti;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;

/** Sends requests. After a transient failure, it repeats those that are safe to repeat on the next server. */
final class Transport {
  static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(90);
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);

  /** {@code body} is JSON, bytes or null. */
  record Request(String method, String path, Object body, Map<String, String> headers, boolean isIdempotent) {}

  final String user;
  final Duration retryTimeout;
  private final List<String> servers;
  private final String token;
  private final String trial;
  private final String environment;
  private final HttpClient http;
  private final FreezeDetector freezes;
  private final AtomicInteger current = new AtomicInteger();
  private volatile boolean isSupported;

  Transport(Settings settings, String explicitUser, SSLContext explicitTls, Duration retryTimeout) {
    this.retryTimeout = retryTimeout;
    servers = settings.servers;
    token = settings.token();
    trial = settings.trial();
    environment = settings.projectEnvironment();
    user = explicitUser == null ? settings.user() : explicitUser;
    SSLContext tls = explicitTls == null ? settings.sslContext() : explicitTls;
    var builder = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).connectTimeout(CONNECT_TIMEOUT);
    http = (tls == null ? builder : builder.sslContext(tls)).build();
    freezes = new FreezeDetector(http);
  }

  static String path(Object... segments) {
    return Stream.of(segments).map(segment -> "/" + URLEncoder.encode(segment.toString(), StandardCharsets.UTF_8).replace("+", "%20"))
        .collect(Collectors.joining());
  }

  JsonObject get(String path) {
    return call("GET", path, null);
  }

  /** {@code body} is JSON, bytes or null. */
  JsonObject call(String method, String path, Object body) {
    return call(method, path, body, REQUEST_TIMEOUT, retryTimeout);
  }

  JsonObject call(String method, String path, Object body, Duration timeout, Duration retryFor) {
    return parse(exchange(new Request(method, path, body, Map.of(), true), timeout, retryFor));
  }

  HttpResponse<byte[]> exchange(Request request, Duration timeout, Duration retryFor) {
    if (!environment.isEmpty() && !isSupported) {
      requireSupportedServer(timeout, retryFor);
    }
    return send(request, timeout, retryFor);
  }

  /** Reads a backfill or bulk action when it is no longer in progress. */
  JsonObject awaitEnd(String path, String name, Duration timeout) {
    long start = System.nanoTime();
    for (long delay = 20; ; delay = Math.min(delay * 2, 1000)) {
      long sent = System.nanoTime();
      JsonObject state = get(path + "?wait_ms=" + Run.waitMillis(timeout.minusNanos(sent - start)));
      String status = Json.string(state, "status");
      if (!status.equals("IN_PROGRESS") && !status.equals("STOPPING")) {
        return state;
      }
      if (timeout.minusNanos(System.nanoTime() - start).isNegative()) {
        throw new WaitTimeoutException(name + " is still " + status + " after " + timeout);
      }
      // A server that has too many waiting requests responds immediately.
      sleep(Math.max(0, delay - (System.nanoTime() - sent) / 1_000_000));
    }
  }

  /** Call this before a request that an unsupported server would misread. It would apply a dry run, or act on production. */
  void requireSupportedServer(Duration timeout, Duration retryFor) {
    try {
      var request = new Request("GET", "/capabilities", null, Map.of(), true);
      isSupported = parse(send(request, timeout, retryFor)).get("capabilities") instanceof JsonArray names
          && names.contains(new JsonPrimitive("plans")) && names.contains(new JsonPrimitive("environments"));
    } catch (ApiException.NotFound error) {
      isSupported = false;
    }
    if (!isSupported) {
      throw new TuttiException("the server is too old, so nothing was sent; upgrade it to release 0.6.0 or later");
    }
  }

  private HttpResponse<byte[]> send(Request request, Duration timeout, Duration retryFor) {
    Long firstFailure = null;
    for (long delay = 100; ; delay = Math.min(delay * 2, 5000)) {
      int index = current.get();
      URI server = URI.create(servers.get(index));
      TuttiException failure;
      long requestedDelay = 0;
      boolean hadNoEffect;
      try {
        HttpResponse<byte[]> response = sendOnce(server, request, timeout);
        if (response.statusCode() / 100 == 2) {
          return response;
        }
        failure = ApiException.of(response.statusCode(), text(response));
        hadNoEffect = response.statusCode() == 429;
        if (!(failure instanceof ApiException.Unavailable)) {
          throw failure;
        }
        requestedDelay = response.headers().firstValue("Retry-After").filter(text -> text.matches("\\d{1,6}")).map(Long::parseLong).orElse(0L) * 1000;
      } catch (IOException error) {
        failure = new ConnectionException(server, error);
        hadNoEffect = error instanceof ConnectException || error instanceof HttpConnectTimeoutException;
        if (isUntrusted(error)) {
          throw failure;
        }
      } catch (InterruptedException error) {
        throw TuttiException.interrupted(error);
      }
      current.compareAndSet(index, (index + 1) % servers.size());
      firstFailure = firstFailure == null ? System.nanoTime() : firstFailure;
      long remaining = retryFor.minusNanos(System.nanoTime() - firstFailure).toMillis();
      if (remaining <= 0 || !request.isIdempotent() && !hadNoEffect) {
        throw failure;
      }
      sleep(Math.min(remaining, Math.max(requestedDelay, ThreadLocalRandom.current().nextLong(delay / 2, delay))));
    }
  }

  private HttpResponse<byte[]> sendOnce(URI server, Request request, Duration timeout) throws IOException, InterruptedException {
    // Without another server, waiting is the best that can be done.
    if (servers.size() == 1) {
      return http.send(toHttp(server, request, timeout), HttpResponse.BodyHandlers.ofByteArray());
    }
    // A request that must not be repeated can still move on if it turns out that it never got a connection.
    return freezes.send(server, toHttp(server, request, timeout), request.isIdempotent() ? FreezeDetector.PROBE_INTERVAL : CONNECT_TIMEOUT);
  }

  static void sleep(long millis) {
    try {
      Thread.sleep(millis);
    } catch (InterruptedException error) {
      throw TuttiException.interrupted(error);
    }
  }

  private static boolean isUntrusted(Throwable error) {
    return error instanceof CertificateException || error != null && isUntrusted(error.getCause());
  }

  static String text(HttpResponse<byte[]> response) {
    return new String(response.body(), StandardCharsets.UTF_8);
  }

  static JsonObject parse(HttpResponse<byte[]> response) {
    String body = text(response);
    try {
      return body.isBlank() ? new JsonObject() : JsonParser.parseString(body).getAsJsonObject();
    } catch (JsonParseException | IllegalStateException error) {
      throw new TuttiException("the response of " + response.uri() + " is not a JSON object; is this a Tutti server?", error);
    }
  }

  private HttpRequest toHttp(URI server, Request call, Duration timeout) {
    var request = HttpRequest.newBuilder(URI.create(server + "/api/v3" + call.path())).timeout(timeout)
        .header("Accept", "application/json, application/problem+json");
    if (!user.isEmpty()) {
      request.header("user", user);
    }
    if (!trial.isEmpty()) {
      request.header("Tutti-Trial", trial);
    }
    if (!environment.isEmpty()) {
      request.header("Tutti-Environment", environment);
    }
    if (!token.isEmpty()) {
      request.header("Authorization", "Bearer " + token);
    }
    var body = HttpRequest.BodyPublishers.noBody();
    if (call.body() instanceof byte[] bytes) {
      request.header("Content-Type", "application/octet-stream");
      body = HttpRequest.BodyPublishers.ofByteArray(bytes);
    } else if (call.body() != null) {
      request.header("Content-Type", "application/json");
      body = HttpRequest.BodyPublishers.ofString(call.body().toString());
    }
    call.headers().forEach(request::setHeader);
    return request.method(call.method(), body).build();
  }
}
