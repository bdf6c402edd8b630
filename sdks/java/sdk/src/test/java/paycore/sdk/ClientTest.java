package paycore.sdk;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import paycore.v1.PaymentsGrpc;
import paycore.v1.PaymentsOuterClass.MultiTransferRequest;
import paycore.v1.PaymentsOuterClass.Outcome;
import paycore.v1.PaymentsOuterClass.Rejected;
import paycore.v1.PaymentsOuterClass.Request;
import paycore.v1.PaymentsOuterClass.SubmitBatchRequest;
import paycore.v1.Resources.Posted;

class ClientTest extends FakeCluster {
  private final Semaphore gate = new Semaphore(0);

  /** Pays calls whose callbacks wait at the gate. */
  private List<CompletableFuture<Posted>> payWithBlockedCallbacks(PaycoreClient client) throws InterruptedException {
    var calls = IntStream.range(0, 300).mapToObj(index -> client.callAsync(TRANSFER, transfer("k" + index))).toList();
    calls.forEach(call -> call.thenRun(gate::acquireUninterruptibly));
    for (int seen = 0; seen < calls.size();) {
      var frame = first.nextFrame();
      frame.answerAll(POSTED);
      seen += frame.frame().getRequestsCount();
    }
    return calls;
  }

  private static Outcome returned(String mask) {
    return Outcome.newBuilder().setRejected(Rejected.newBuilder().setCode("RETURNED").putMetadata("legs", mask)).build();
  }

  @Test
  void blockedCallbacksDelayNoOtherCall() throws Exception {
    PaycoreClient client = client(first);
    var calls = payWithBlockedCallbacks(client);
    var other = client.callAsync(TRANSFER, transfer("other"));
    first.nextFrame().answerAll(POSTED);
    try {
      assertEquals(POSTED.getPosted(), other.get(10, TimeUnit.SECONDS));
    } finally {
      gate.release(calls.size());
    }
  }

  @Test
  void everyFutureIsCompleteAfterClosing() throws Exception {
    PaycoreClient client = client(first);
    var calls = payWithBlockedCallbacks(client);
    // This skips the wait for the callbacks, but must not skip that for the futures.
    Thread.currentThread().interrupt();
    client.close();
    long done = calls.stream().filter(CompletableFuture::isDone).count();
    gate.release(calls.size());
    assertTrue(Thread.interrupted());
    assertEquals(calls.size(), done);
  }

  @Test
  void aCallbackMayCloseTheClient() throws Exception {
    PaycoreClient client = client(first);
    var closed = client.callAsync(TRANSFER, transfer("k")).thenRun(client::close);
    first.nextFrame().answerAll(POSTED);
    closed.get(8, TimeUnit.SECONDS);
  }

  @Test
  void closingAViewLeavesTheClientOpen() throws Exception {
    PaycoreClient client = client(first);
    client.withTimeout(Duration.ofSeconds(1)).close();
    var call = client.callAsync(TRANSFER, transfer("k"));
    assertFalse(call.isDone());
    first.nextFrame().answerAll(POSTED);
    assertEquals(POSTED.getPosted(), call.get());
  }

  @Test
  void aKeyWithALoneSurrogateIsRefused() throws Exception {
    PaycoreClient client = client(first);
    PaycoreClient hasty = client.withTimeout(Duration.ofMillis(200));
    var broken = transfer("k" + Character.MIN_HIGH_SURROGATE);
    assertEquals("INVALID_FIELD", failure(RefusedException.class, hasty.callAsync(TRANSFER, broken)).code());
    var batch = SubmitBatchRequest.newBuilder().addRequests(Request.newBuilder().setTransfer(broken)).build();
    failure(RefusedException.class, hasty.callAsync(PaymentsGrpc.getSubmitBatchMethod(), batch));
    var whole = client.callAsync(TRANSFER, transfer("k" + Character.toString(0x1f600)));
    first.nextFrame().answerAll(POSTED);
    assertEquals(POSTED.getPosted(), whole.get());
  }

  @Test
  void aHostMayHaveAnUnderscore() throws Exception {
    try (PaycoreClient client = PaycoreClient.builder("http://paycore_demo:" + first.port()).build()) {
      var call = client.callAsync(TRANSFER, transfer("k"));
      first.nextFrame().answerAll(POSTED);
      assertEquals(POSTED.getPosted(), call.get());
    }
    try (PaycoreClient client = PaycoreClient.builder("http://not_listed:" + first.port()).timeout(Duration.ofMillis(300)).build()) {
      failure(UnavailableException.class, client.callAsync(TRANSFER, transfer("k")));
    }
    assertThrows(IllegalArgumentException.class, () -> PaycoreClient.builder("https://paycore_demo:7100"));
  }

  /** These clients are never called. */
  @Test
  void aKeyLeavesTheMachineOnlyWithTls() {
    for (String url : List.of("http://gateway.invalid:1", "http://127.0.0.1:1,http://192.0.2.1:1", "http://a_b.invalid:1")) {
      assertThrows(IllegalArgumentException.class, () -> PaycoreClient.builder(url).apiKey("pk_1").build());
      PaycoreClient.builder(url).apiKey("pk_1").plaintext().build().close();
    }
    PaycoreClient.builder("http://localhost:1,http://[::1]:1,https://gateway.invalid:1").apiKey("pk_1").build().close();
  }

  @Test
  void aHeaderCannotReplaceTheCredentials() {
    try (PaycoreClient client = PaycoreClient.builder(first.url()).apiKey("pk_test").tenant(7).build()) {
      assertThrows(IllegalArgumentException.class, () -> client.withHeader("Paycore-Tenant", "8"));
      assertThrows(IllegalArgumentException.class, () -> singly(client).withHeader("authorization", "Bearer other"));
      client.withHeader("paycore-tenant", "7");
    }
  }

  @Test
  void aMaskOfReturnedLegsMeansPartlyPaid() throws Exception {
    PaycoreClient client = client(first);
    for (int leg : new int[] {0, 63}) {
      var call = client.callAsync(PaymentsGrpc.getMultiTransferMethod(), MultiTransferRequest.getDefaultInstance());
      first.nextFrame().answerAll(returned(Long.toUnsignedString(1L << leg)));
      assertEquals(List.of(leg), failure(PartlyPaidException.class, call).returnedLegs());
    }
    var single = client.callAsync(TRANSFER, transfer("k"));
    first.nextFrame().answerAll(returned("1"));
    assertEquals(RejectedException.class, failure(RejectedException.class, single).getClass());
  }
}
