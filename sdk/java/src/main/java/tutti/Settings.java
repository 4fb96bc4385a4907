package tutti;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Which servers to call and with which credentials, from the same contexts and variables as the CLI. */
final class Settings {
  private static final Map<String, String> VARIABLES =
      Map.of("token", "TUTTI_TOKEN", "ca_file", "TUTTI_CA_FILE", "ca_pem", "TUTTI_CA_PEM", "cert_file", "TUTTI_CLIENT_CERT");

  final List<String> servers;
  private final JsonObject login;
  private final Map<String, String> environment;

  /** {@code explicitServers} may be empty, and {@code context} and {@code token} may be null. */
  Settings(List<String> explicitServers, String context, String token, Map<String, String> environment) {
    this.environment = environment;
    if (context != null && !explicitServers.isEmpty()) {
      throw new TuttiException("pass either servers or a context");
    }
    boolean usesVariable = explicitServers.isEmpty() && context == null && !variable("TUTTI_SERVER").isEmpty();
    List<String> named = (usesVariable ? List.of(variable("TUTTI_SERVER")) : explicitServers).stream().map(Settings::normalize).toList();
    login = findContext(named, context);
    if (context == null) {
      VARIABLES.forEach((key, name) -> {
        boolean isJoinToken = key.equals("token") && variable(name).split("\\.", -1).length == 2;
        if (!variable(name).isEmpty() && !isJoinToken) {
          login.addProperty(key, variable(name));
        }
      });
    }
    if (token != null) {
      login.addProperty("token", token.strip());
    }
    servers = named.isEmpty() ? List.of(normalize(login.has("server") ? Json.string(login, "server") : "127.0.0.1:8080")) : named;
  }

  /** The user whose trial this process is a step of, or an empty string. */
  String trial() {
    return variable("TUTTI_TRIAL");
  }

  /** The environment of a project that all requests apply to, or an empty string for production. */
  String projectEnvironment() {
    // `TUTTI_ENV=$UNSET` must not select production.
    if (environment.containsKey("TUTTI_ENV") && variable("TUTTI_ENV").isEmpty()) {
      throw new TuttiException("TUTTI_ENV is empty; set it to an environment, or unset it to select production");
    }
    return variable("TUTTI_ENV");
  }

  private String variable(String name) {
    return environment.getOrDefault(name, "").strip();
  }

  private static String normalize(String server) {
    String url = server.strip().replaceAll("/+$", "");
    return url.contains("://") ? url : "http://" + url;
  }

  private JsonObject findContext(List<String> named, String context) {
    JsonObject saved = readContexts();
    JsonObject contexts = Json.child(saved, "contexts");
    String preferred = variable("TUTTI_CONTEXT").isEmpty() ? Json.string(saved, "current") : variable("TUTTI_CONTEXT");
    String name = context == null ? preferred : context;
    if (!named.isEmpty()) {
      // A stored credential is sent only to its own server.
      name = Stream.concat(Stream.of(preferred), contexts.keySet().stream())
          .filter(key -> contexts.get(key) instanceof JsonObject entry && named.equals(List.of(Json.string(entry, "server"))))
          .findFirst().orElse("");
    }
    if (!name.isEmpty() && !contexts.has(name)) {
      throw new TuttiException("there is no context '" + name + "'; `tutti context` lists them");
    }
    return Json.child(contexts, name);
  }

  private JsonObject readContexts() {
    String config = variable("XDG_CONFIG_HOME");
    Path file = (config.isEmpty() ? Path.of(variable("HOME"), ".config") : Path.of(config)).resolve("tutti/contexts.json");
    try {
      return file.isAbsolute() && Files.exists(file) ? JsonParser.parseString(Files.readString(file)).getAsJsonObject() : new JsonObject();
    } catch (IOException | JsonParseException | IllegalStateException error) {
      throw new TuttiException(file + " is not a readable JSON object; correct or remove it", error);
    }
  }

  String token() {
    return Json.string(login, "token");
  }

  /** Empty with a credential: a user name beside it would ask to act as someone else. */
  String user() {
    if (!token().isEmpty() || !Json.string(login, "cert_file").isEmpty()) {
      return "";
    }
    return Stream.of(variable("TUTTI_USER"), variable("USER")).filter(name -> !name.isEmpty()).findFirst().orElse("anonymous");
  }

  /** Null if the JVM's default applies. */
  SSLContext sslContext() {
    if (!Json.string(login, "cert_file").isEmpty()) {
      throw new TuttiException("the Java client does not read PEM client certificates; pass an SSLContext to Tutti.builder()");
    }
    String file = Json.string(login, "ca_file");
    try {
      String pem = Json.string(login, "ca_pem") + "\n" + (file.isEmpty() ? "" : Files.readString(Path.of(file)));
      if (pem.isBlank()) {
        return null;
      }
      KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
      store.load(null, null);
      var input = new ByteArrayInputStream(pem.strip().getBytes(StandardCharsets.UTF_8));
      for (Certificate certificate : CertificateFactory.getInstance("X.509").generateCertificates(input)) {
        store.setCertificateEntry("ca" + store.size(), certificate);
      }
      TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(store);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, trust.getTrustManagers(), null);
      return context;
    } catch (IOException | GeneralSecurityException error) {
      throw new TuttiException("cannot read the CA certificate: " + error, error);
    }
  }
}
