package tutti;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Executes the jobs of one step type, each on its own thread. Create one with {@link Tutti#worker}.
 *
 * <p>It renews leases, and keeps retrying while no server responds. A job can run more than once, so make handlers idempotent.
 */
public final class Worker implements AutoCloseable {
  private static final System.Logger LOG = System.getLogger("tutti.worker");
  private static final long POLL_MILLIS = 20_000;
  private static final long RETRY_MILLIS = 200;
  private static final int RESULT_BYTES_MAX = 512 * 1024;
  private static final Duration RELEASE_TIMEOUT = Duration.ofSeconds(5);

  private final Transport transport;
  private final String path;
  private final Execution execution;
  private final JsonObject identity;
  private final int capacity;
  private final Duration lease;
  private final Duration grace;
  /** The jobs whose lease this worker holds. */
  private final Map<String, Job> held = new ConcurrentHashMap<>();
  /** The jobs that have a thread, including lost ones whose handler has not returned. */
  private final Set<Job> running = ConcurrentHashMap.newKeySet();
  private final CountDownLatch finished = new CountDownLatch(1);
  private final AtomicBoolean failing = new AtomicBoolean();
  private volatile boolean draining;
  private volatile RuntimeException failure;

  private Worker(Builder settings) {
    transport = settings.transport;
    path = Transport.path("workers", settings.stepType, "poll");
    execution = settings.execution;
    capacity = settings.capacity;
    lease = settings.lease;
    grace = settings.grace;
    identity = Json.object("worker", "java-" + ProcessHandle.current().pid() + "-" + UUID.randomUUID(), "capacity", capacity,
        "labels", settings.labels, "lease_ms", lease.toMillis());
  }

  /** Blocks until the worker is closed. Throws if it ended because the server rejected it. */
  public void await() throws InterruptedException {
    finished.await();
    if (failure != null) {
      throw failure;
    }
  }

  /** Takes no more jobs and waits for the running ones. After the grace period, interrupts them and releases them to other workers. */
  @Override
  public void close() {
    draining = true;
    try {
      awaitIdle(grace);
      running.forEach(Job::requestStop);
      awaitIdle(RELEASE_TIMEOUT);
    } catch (InterruptedException error) {
      running.forEach(Job::requestStop);
      Thread.currentThread().interrupt();
    } finally {
      finished.countDown();
    }
  }

  private synchronized void awaitIdle(Duration timeout) throws InterruptedException {
    long deadline = System.nanoTime() + timeout.toNanos();
    while (!running.isEmpty() && deadline - System.nanoTime() > 0) {
      TimeUnit.NANOSECONDS.timedWait(this, deadline - System.nanoTime());
    }
  }

  private boolean isClosed() {
    return finished.getCount() == 0;
  }

  /** The long poll also renews the leases. */
  private void poll() {
    try {
      while (!isClosed()) {
        // The server subtracts the jobs that it knows of, but not those that were lost and still run.
        int lost = (int) running.stream().filter(job -> job.isStopping() && !held.containsKey(job.key())).count();
        int take = draining ? 0 : Math.max(0, capacity - lost);
        JsonObject response = exchange(held.values().stream().map(Job::heartbeat).toList(), take, take == 0 ? 1000 : POLL_MILLIS);
        List<JsonObject> jobs = response == null ? List.of() : Json.objects(response, "jobs");
        jobs.forEach(this::launch);
        // A job that is being stopped makes every poll return immediately.
        if (jobs.isEmpty() && (response == null || take == 0 || held.values().stream().anyMatch(Job::isStopping))) {
          Transport.sleep(Math.min(RETRY_MILLIS, lease.toMillis() / 6));
        }
      }
    } catch (RuntimeException error) {
      LOG.log(System.Logger.Level.ERROR, "the worker has stopped", error);
      failure = error;
      running.forEach(Job::requestStop);
      finished.countDown();
    }
  }

  /** Null after a transient failure. The transport has then moved on to the next server. */
  private JsonObject exchange(List<JsonObject> reports, int take, long waitMillis) {
    JsonObject body = identity.deepCopy();
    Json.object("take", take, "wait_ms", waitMillis, "reports", reports).asMap().forEach(body::add);
    // A node that hangs must not use up the leases.
    long third = lease.toMillis() / 3;
    Duration timeout = Duration.ofMillis((reports.isEmpty() ? waitMillis : Math.min(waitMillis, third)) + Math.max(third, 5000));
    JsonObject response;
    try {
      response = transport.call("POST", path, body, timeout, Duration.ZERO);
    } catch (ConnectionException | ApiException error) {
      if (error instanceof ApiException rejected && rejected.status() < 500 && !(error instanceof ApiException.Unavailable)) {
        throw error;
      }
      if (!failing.getAndSet(true)) {
        LOG.log(System.Logger.Level.WARNING, error.getMessage() + "; retrying");
      }
      return null;
    }
    failing.set(false);
    for (JsonObject receipt : Json.objects(response, "receipts")) {
      String verdict = Json.string(receipt, "verdict");
      if (verdict.equals("refused") || verdict.equals("stop")) {
        stop(receipt, verdict.equals("refused"));
      }
    }
    Json.objects(response, "stop").forEach(entry -> stop(entry, false));
    return response;
  }

  private void stop(JsonObject entry, boolean isLost) {
    Job job = isLost ? held.remove(Job.keyOf(entry)) : held.get(Job.keyOf(entry));
    if (job != null) {
      job.requestStop();
    }
  }

  /** Repeats a report until it is committed. A result that was refused is dropped. */
  private void send(Job job, JsonObject report) {
    boolean isResult = report.has("status");
    do {
      JsonObject response = exchange(List.of(report), 0, 0);
      JsonObject receipt = response == null ? Json.object("verdict", "retry") : Json.objects(response, "receipts").get(0);
      String verdict = Json.string(receipt, "verdict");
      if (verdict.equals("refused")) {
        throw new TuttiException("the server refused a report for the job " + job.id() + ": " + Json.string(receipt, "message"));
      }
      if (!verdict.equals("retry")) {
        return;
      }
      Transport.sleep(RETRY_MILLIS);
    } while (!isClosed() && (isResult || held.containsKey(job.key())));
    throw new TuttiException("the worker no longer holds the job " + job.id());
  }

  private void launch(JsonObject fields) {
    var job = new Job(fields, this::send);
    held.put(job.key(), job);
    running.add(job);
    if (draining) {
      job.requestStop();
    }
    var thread = new Thread(() -> run(job), job.id());
    thread.setDaemon(true);
    thread.start();
  }

  private void run(Job job) {
    try {
      job.report(execute(job));
    } catch (TuttiException error) {
      LOG.log(System.Logger.Level.WARNING, error.getMessage());
    } finally {
      held.remove(job.key());
      synchronized (this) {
        running.remove(job);
        notifyAll();
      }
    }
  }

  private JsonObject execute(Job job) {
    JsonObject released = Json.object("status", "released");
    job.setHandlerThread(Thread.currentThread());
    try {
      if (job.isStopping()) {
        return released;
      }
      Record outputs = execution.run(job);
      // A handler that returns because of a stop has not done its work.
      return job.isStopping() ? released : success(outputs);
    } catch (Exception | Error error) {
      var trace = new StringWriter();
      error.printStackTrace(new PrintWriter(trace));
      return job.isStopping() ? released : Json.object("status", error instanceof NonRetryableException ? "fatally_failed" : "user_failed",
          "message", Job.truncate(error.toString()), "log", Job.truncate(trace.toString()).lines().toList());
    } finally {
      job.setHandlerThread(null);
      Thread.interrupted();
    }
  }

  private static JsonObject success(Record outputs) {
    JsonObject result;
    try {
      result = Json.object("status", "succeeded", "outputs", outputs == null ? null : Outcome.toOutputs(outputs));
    } catch (JsonParseException | IllegalArgumentException error) {
      throw new NonRetryableException("the outputs cannot be written as JSON: " + error.getMessage(), error);
    }
    if (result.toString().getBytes(StandardCharsets.UTF_8).length > RESULT_BYTES_MAX) {
      throw new NonRetryableException("the outputs of the job exceed 512 KiB");
    }
    return result;
  }

  /** The code of a step. An exception fails the attempt, and the step's retry policy applies. */
  @FunctionalInterface
  public interface Handler<I> {
    /** Returns the outputs, an {@link Outcome}, or null if there are none. */
    Record handle(I input, Job job) throws Exception;
  }

  interface Execution {
    Record run(Job job) throws Exception;
  }

  /** The settings of a worker. */
  public static final class Builder {
    private final Transport transport;
    private final String stepType;
    private final Execution execution;
    private int capacity = 1;
    private List<String> labels = List.of();
    private Duration lease = Duration.ofSeconds(30);
    private Duration grace = Duration.ofSeconds(30);

    Builder(Transport transport, String stepType, Execution execution) {
      this.transport = transport;
      this.stepType = stepType;
      this.execution = execution;
    }

    /** Sets how many jobs run at the same time, from 1 (the default) to 1,000. */
    public Builder capacity(int jobs) {
      if (jobs < 1 || jobs > 1000) {
        throw new IllegalArgumentException("the capacity must be between 1 and 1000, not " + jobs);
      }
      capacity = jobs;
      return this;
    }

    /** Sets the labels that steps can require with {@code worker_labels}. */
    public Builder labels(String... names) {
      labels = List.of(names);
      return this;
    }

    /** Sets how long the server waits for a silent worker before it offers its jobs again. The default is 30 seconds. */
    public Builder lease(Duration duration) {
      lease = duration;
      return this;
    }

    /** Sets how long {@link Worker#close} waits for running jobs. The default is 30 seconds. */
    public Builder grace(Duration duration) {
      grace = duration;
      return this;
    }

    /** Starts to fetch jobs in the background. */
    public Worker start() {
      var worker = new Worker(this);
      var thread = new Thread(worker::poll, "tutti-" + stepType);
      thread.setDaemon(true);
      thread.start();
      return worker;
    }
  }
}
