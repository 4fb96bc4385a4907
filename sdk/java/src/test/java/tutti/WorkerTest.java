package tutti;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.time.LocalDate;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class WorkerTest {
  record Request(long number) {}

  record Response(long square, List<String> words) {}

  private static Task define(Workflow workflow) {
    return workflow.worker("work", workflow.id()).param("number", Value.of(3));
  }

  private static void await(CountDownLatch latch) throws InterruptedException {
    assertTrue(latch.await(TestNode.TIMEOUT.toSeconds(), TimeUnit.SECONDS));
  }

  @Test
  void jobsRunConcurrentlyWithinTheCapacity() {
    var workflow = Workflow.named("square");
    var loop = workflow.foreach("each", "number", Values.range(Value.of(0), Value.of(6)), (body, number) -> body.worker("work", "square"));
    var squares = workflow.result("all", loop.collect(work -> work.output("square", Type.LONG)));
    var active = new AtomicInteger();
    var peak = new AtomicInteger();
    var overlap = new CountDownLatch(2);
    try (Worker worker = TestNode.CLIENT.worker("square", Request.class, (request, job) -> {
      peak.accumulateAndGet(active.incrementAndGet(), Math::max);
      overlap.countDown();
      await(overlap);
      active.decrementAndGet();
      return new Response(request.number() * request.number(), List.of("a"));
    }).capacity(2).start()) {
      assertEquals(List.of(0L, 1L, 4L, 9L, 16L, 25L), TestNode.run(workflow).get(squares));
    }
    assertEquals(2, peak.get());
  }

  @Test
  void retryReceivesTheExternalId() {
    var workflow = Workflow.named("flaky");
    var words = define(workflow).retries(1, Duration.ofSeconds(1)).output("words", Type.STRINGS);
    try (Worker worker = TestNode.CLIENT.worker("flaky", Request.class, (request, job) -> {
      if (job.attempt() == 1) {
        job.reportExternalId("query-7");
        throw new IOException("connection reset");
      }
      job.progress(0.5, "attached");
      job.log("second attempt");
      return new Response(0, List.of(job.externalId().orElseThrow(), job.workflowId()));
    }).start()) {
      Run run = TestNode.run(workflow);
      assertEquals(List.of("query-7", "flaky"), run.get(words));
      assertEquals("second attempt\n", run.logs("work"));
    }
  }

  @Test
  void rescheduledJobReceivesItsStateAndSkipsAStep() {
    var workflow = Workflow.named("sensor");
    Task work = define(workflow);
    var words = work.output("words", Type.STRINGS);
    workflow.worker("unwanted", "nobody").after(work);
    workflow.worker("behind", "nobody").after(workflow.worker("optional", "sensor").param("number", Value.of(0)));
    try (Worker worker = TestNode.CLIENT.worker("sensor", Request.class, (request, job) -> {
      if (request.number() == 0) {
        return new Outcome.Skip("nothing to do");
      }
      return job.state(Response.class).<Record>map(state -> new Outcome.SkipDownstream(List.of("unwanted"), state))
          .orElse(new Outcome.Reschedule(Duration.ZERO, new Response(0, List.of("$a")), "not yet"));
    }).start()) {
      assertEquals(List.of("$a"), TestNode.run(workflow).get(words));
    }
  }

  record Shipment(LocalDate day, Optional<String> note, Optional<Long> count) {}

  @Test
  void datesAndOptionalValuesAreParamsAndOutputs() {
    var workflow = Workflow.named("dated");
    Task work = workflow.worker("work", "dated").param("day", Value.of("20260105"));
    try (Worker worker = TestNode.CLIENT.worker("dated", Shipment.class,
        (shipment, job) -> new Shipment(shipment.day().plusDays(1), Optional.of(shipment.note().orElse("none")), Optional.empty())).start()) {
      Run run = TestNode.run(workflow);
      assertEquals("2026-01-06", run.get(work.output("day", Type.STRING)));
      assertEquals("none", run.get(work.output("note", Type.STRING)));
      assertThrows(TuttiException.class, () -> run.get(work.output("count", Type.LONG)));
    }
  }

  @Test
  void unusableInputIsNotRetried() {
    var workflow = Workflow.named("strict");
    workflow.worker("missing", "strict").retries(5, Duration.ofHours(1));
    workflow.worker("decimal", "strict").param("number", Value.of(1.5)).retries(5, Duration.ofHours(1));
    var calls = new AtomicInteger();
    try (Worker worker = TestNode.CLIENT.worker("strict", Request.class, (request, job) -> new Request(calls.incrementAndGet())).start()) {
      assertTrue(assertThrows(RunFailedException.class, () -> TestNode.run(workflow)).getMessage().contains("'number'"));
    }
    assertEquals(0, calls.get());
  }

  @Test
  void stopInterruptsTheHandler() throws InterruptedException {
    var workflow = Workflow.named("endless");
    define(workflow);
    var started = new CountDownLatch(1);
    var ended = new CountDownLatch(1);
    try (Worker worker = TestNode.CLIENT.worker("endless", Request.class, blocking(started, ended)).start()) {
      Run run = TestNode.CLIENT.push(workflow).start();
      await(started);
      run.stop();
      await(ended);
      assertEquals("STOPPED", assertThrows(RunFailedException.class, () -> run.await(TestNode.TIMEOUT)).status());
    }
  }

  @Test
  void closeHandsTheJobToAnotherWorker() throws InterruptedException {
    var workflow = Workflow.named("handover");
    var attempt = define(workflow).output("square", Type.LONG);
    var started = new CountDownLatch(1);
    Run run = TestNode.CLIENT.push(workflow).start();
    try (Worker first = TestNode.CLIENT.worker("handover", Request.class, blocking(started, new CountDownLatch(1)))
        .lease(Duration.ofHours(1)).grace(Duration.ZERO).start()) {
      await(started);
    }
    try (Worker second = TestNode.CLIENT.worker("handover", Request.class, (request, job) -> new Response(job.attempt(), null)).start()) {
      assertEquals(1, run.await(TestNode.TIMEOUT).get(attempt));
    }
  }

  @Test
  void resultSurvivesLostResponses() throws IOException {
    var workflow = Workflow.named("lossywork");
    var square = define(workflow).output("square", Type.LONG);
    try (var proxy = new LossyProxy();
        Worker worker = Tutti.builder().servers(proxy.url()).build().worker("lossywork", Request.class, (request, job) -> {
          job.log("once");
          return new Response(9, null);
        }).lease(Duration.ofSeconds(6)).start()) {
      Run run = TestNode.run(workflow);
      assertEquals(9, run.get(square));
      assertEquals("once\n", run.logs("work"));
    }
  }

  @Test
  void rejectedWorkerReportsWhy() {
    Worker worker = TestNode.CLIENT.worker("rejected", Request.class, (request, job) -> null).lease(Duration.ofMillis(1)).start();
    assertThrows(ApiException.BadRequest.class, worker::await);
  }

  private static Worker.Handler<Request> blocking(CountDownLatch started, CountDownLatch ended) {
    return (request, job) -> {
      started.countDown();
      try {
        new CountDownLatch(1).await();
        return null;
      } finally {
        ended.countDown();
      }
    };
  }
}
