package tutti;

import java.io.IOException;
import java.net.URI;

/** No server responded. The request may or may not have taken effect. */
public final class ConnectionException extends TuttiException {
  private static final long serialVersionUID = 1;

  ConnectionException(URI server, IOException cause) {
    super("no response from " + server + ": " + cause, cause);
  }
}
