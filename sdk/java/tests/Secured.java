import java.time.Duration;
import javax.net.ssl.SSLContext;
import tutti.ApiException;
import tutti.ConnectionException;
import tutti.Tutti;
import tutti.Type;
import tutti.Worker;
import tutti.Workflow;

/** Uses a server with TLS and authentication, with the right credentials and with wrong ones. */
public class Secured {
  record Empty() {}

  record Length(int length) {}

  public static void main(String[] args) throws Exception {
    var workflow = Workflow.named("secured");
    var length = workflow.worker("measure", "measure").secret("PASSWORD", "db/password").output("length", Type.LONG);
    Tutti client = Tutti.fromEnvironment();
    try (Worker worker = client.worker("measure", Empty.class, (input, job) -> new Length(job.secret("PASSWORD").orElseThrow().length())).start()) {
      System.out.println(client.push(workflow).start().await(Duration.ofMinutes(3)).get(length));
    }
    try {
      Tutti.builder().token("wrong").build().push(workflow);
    } catch (ApiException.NotAuthenticated error) {
      System.out.println(error.reason());
    }
    try {
      Tutti.builder().sslContext(SSLContext.getDefault()).retryTimeout(Duration.ofDays(1)).build().push(workflow);
    } catch (ConnectionException error) {
      System.out.println("untrusted");
    }
  }
}
