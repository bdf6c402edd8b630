package paycore.sdk;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static paycore.sdk.FakeGateway.coded;

import com.google.rpc.BadRequest;
import com.google.rpc.RetryInfo;
import io.grpc.Status.Code;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.ThrowingConsumer;
import paycore.v1.DirectoryGrpc;
import paycore.v1.DirectoryOuterClass.CreateApiKeyRequest;
import paycore.v1.PaymentsGrpc;
import paycore.v1.PaymentsOuterClass.LookupOutcomeRequest;
import paycore.v1.PaymentsOuterClass.Outcome;
import paycore.v1.PaymentsOuterClass.Rejected;
import paycore.v1.PaymentsOuterClass.SubmitBatchRequest;
import paycore.v1.PaymentsOuterClass.SubmitBatchResponse;

class RetriesTest extends FakeCluster {
  private static final RetryInfo IN_AN_HOUR =
      RetryInfo.newBuilder().setRetryDelay(com.google.protobuf.Duration.newBuilder().setSeconds(3_600)).build();

  @Test
  void everyAttemptHasTheKeyThatTheClientMadeAndGoesToTheNextGateway() throws Exception {
    var call = client(first, second).callAsync(TRANSFER, transfer(""));
    var lost = first.nextFrame();
    lost.cut();
    var refused = second.nextFrame();
    refused.answerAll(failed("NO_LEADER", true));
    var last = first.nextFrame();
    last.answerAll(POSTED);

    assertEquals(POSTED.getPosted(), call.get());
    assertEquals(lost.frame().getRequestsList(), refused.frame().getRequestsList());
    assertEquals(lost.frame().getRequestsList(), last.frame().getRequestsList());
    UUID key = UUID.fromString(last.frame().getRequests(0).getTransfer().getIdempotencyKey());
    assertEquals(List.of(7, 2), List.of(key.version(), key.variant()));
    assertEquals(System.currentTimeMillis(), key.getMostSignificantBits() >>> 16, 120_000);
    assertEquals("Bearer pk_test", last.header("authorization"));
  }

  @Test
  void anUnknownOutcomeStaysUnknownAfterARefusal() throws Exception {
    var call = client(first).callAsync(TRANSFER, transfer("k"));
    first.nextFrame().answerAll(failed("OUTCOME_UNKNOWN", true));
    first.nextFrame().answerAll(failed("OVERLOADED", true));
    first.nextFrame().answerAll(failed("PERMISSION_DENIED", false));
    assertEquals("k", failure(OutcomeUnknownException.class, call).idempotencyKey().orElseThrow());
  }

  @Test
  void aProxysErrorStaysUnknownWhenTheRetryIsNotProposed() throws Exception {
    var call = singly(client(first)).callAsync(TRANSFER, transfer("k"));
    first.next(TRANSFER).cut();
    first.next(TRANSFER).fail(coded(Code.UNAVAILABLE, "NO_LEADER", IN_AN_HOUR));
    assertEquals("OUTCOME_UNKNOWN", failure(OutcomeUnknownException.class, call).code());
  }

  @Test
  void aRejectionSettlesAnUnknownOutcomeAndIsNotRetried() throws Exception {
    var call = client(first).callAsync(TRANSFER, transfer("k"));
    first.nextFrame().cut();
    first.nextFrame().answerAll(rejected("INSUFFICIENT"));
    assertTrue(failure(RejectedException.class, call).isReplayed());
    assertEquals(0, first.unread());
  }

  @Test
  void aCodeOfALaterReleaseProvesNothing() throws Exception {
    var call = singly(client(first)).callAsync(TRANSFER, transfer("k"));
    first.next(TRANSFER).fail(coded(Code.FAILED_PRECONDITION, "NOT_INVENTED_YET"));
    first.next(TRANSFER).fail(coded(Code.UNAUTHENTICATED, "UNAUTHENTICATED"));
    failure(OutcomeUnknownException.class, call);
  }

  @Test
  void eachKindOfCodeHasItsException() throws Exception {
    PaycoreClient client = singly(client(first));
    var call = client.callAsync(TRANSFER, transfer("k"));
    first.next(TRANSFER).fail(coded(Code.FAILED_PRECONDITION, "INSUFFICIENT"));
    assertFalse(failure(RejectedException.class, call).isReplayed());

    call = client.callAsync(TRANSFER, transfer("k"));
    var wrong = BadRequest.newBuilder().addFieldViolations(BadRequest.FieldViolation.newBuilder().setField("amount")).build();
    first.next(TRANSFER).fail(coded(Code.INVALID_ARGUMENT, "INVALID_FIELD", wrong));
    assertEquals("amount", failure(RefusedException.class, call).violations().get(0).getField());

    call = client.callAsync(TRANSFER, transfer("k"));
    first.next(TRANSFER).fail(coded(Code.UNAVAILABLE, "RISK_HELD", IN_AN_HOUR));
    assertEquals(Duration.ofHours(1), failure(UnavailableException.class, call).retryAfter());
  }

  @Test
  void returnedLegsAreNamed() throws Exception {
    var call = client(first).callAsync(TRANSFER, transfer("k"));
    Rejected.Builder returned = Rejected.newBuilder().setCode("PARTLY_PAID").putMetadata("returned_legs", "0,2");
    first.nextFrame().answerAll(Outcome.newBuilder().setPartlyPaid(returned).build());
    assertEquals(List.of(0, 2), failure(PartlyPaidException.class, call).returnedLegs());
  }

  @Test
  void aRateLimitIsWaitedOutAtTheSameGateway() throws Exception {
    var call = client(first, second).callAsync(TRANSFER, transfer("k"));
    var limited = first.nextFrame();
    long before = System.nanoTime();
    limited.answerAll(failed("RATE_LIMITED", true));
    first.nextFrame().answerAll(POSTED);
    assertTrue(System.nanoTime() - before >= Duration.ofSeconds(1).toNanos());
    assertEquals(POSTED.getPosted(), call.get());
  }

  @Test
  void aRequestThatNeverLeftIsNotInDoubt() {
    PaycoreClient client = client(first).withTimeout(Duration.ofMillis(300));
    first.close();
    for (PaycoreClient view : List.of(client, singly(client))) {
      assertEquals("NOT_CONNECTED", assertThrows(UnavailableException.class, () -> view.call(TRANSFER, transfer("k"))).code());
    }
  }

  @Test
  void aSilentGatewayLeavesTheOutcomeUnknown() throws Exception {
    PaycoreClient client = client(first);
    var connecting = client.callAsync(TRANSFER, transfer("first"));
    first.nextFrame().answerAll(POSTED);
    connecting.get();
    for (PaycoreClient view : List.of(client, singly(client))) {
      assertThrows(OutcomeUnknownException.class, () -> view.withTimeout(Duration.ofMillis(900)).call(TRANSFER, transfer("k")));
    }
  }

  @Test
  void aWriteWithoutAKeyIsResentOnlyIfItWasNotApplied() throws Exception {
    var method = DirectoryGrpc.getCreateApiKeyMethod();
    var call = client(first).callAsync(method, CreateApiKeyRequest.getDefaultInstance());
    first.next(method).fail(coded(Code.UNAVAILABLE, "NO_LEADER"));
    first.next(method).cut();
    failure(OutcomeUnknownException.class, call);
    assertEquals(0, first.unread());
  }

  @Test
  void aLookupGetsNoKeyAndIsNeverInDoubt() throws Exception {
    var method = PaymentsGrpc.getLookupOutcomeMethod();
    var call = client(first).callAsync(method, LookupOutcomeRequest.getDefaultInstance());
    first.next(method).cut();
    var retry = first.next(method);
    retry.fail(coded(Code.NOT_FOUND, "OUTCOME_NOT_FOUND"));
    assertEquals("OUTCOME_NOT_FOUND", failure(RefusedException.class, call).code());
    assertEquals("", retry.request(method).getIdempotencyKey());
  }

  @Test
  void theFailedItemsOfAResentBatchAreUnknown() throws Exception {
    var method = PaymentsGrpc.getSubmitBatchMethod();
    PaycoreClient client = client(first);
    var call = client.callAsync(method, SubmitBatchRequest.getDefaultInstance());
    first.next(method).cut();
    first.next(method).respond(SubmitBatchResponse.newBuilder().addOutcomes(POSTED).addOutcomes(failed("FORBIDDEN", false)).build());
    assertEquals(POSTED, call.get().getOutcomes(0));
    assertTrue(call.get().getOutcomes(1).getFailed().getOutcomeUnknown());

    call = client.callAsync(method, SubmitBatchRequest.getDefaultInstance());
    first.next(method).cut();
    first.next(method).fail(coded(Code.NOT_FOUND, "ACCOUNT_NOT_FOUND"));
    failure(OutcomeUnknownException.class, call);
  }

  @Test
  void theFailedItemsOfABatchAreResent() throws Exception {
    var method = PaymentsGrpc.getSubmitBatchMethod();
    var batch = SubmitBatchRequest.newBuilder();
    List.of("a", "b").forEach(key -> batch.addRequestsBuilder().setTransfer(transfer(key)));
    var inPart = SubmitBatchResponse.newBuilder().addOutcomes(POSTED).addOutcomes(failed("NO_LEADER", true)).build();
    PaycoreClient client = client(first);
    var call = client.callAsync(method, batch.build());
    first.next(method).respond(inPart);
    var rest = first.next(method);
    assertEquals(List.of(batch.getRequests(1)), rest.request(method).getRequestsList());
    rest.respond(SubmitBatchResponse.newBuilder().addOutcomes(POSTED).build());
    assertEquals(List.of(POSTED, POSTED), call.get().getOutcomesList());

    call = client.callAsync(method, batch.build());
    first.next(method).respond(inPart);
    first.next(method).fail(coded(Code.NOT_FOUND, "ACCOUNT_NOT_FOUND"));
    assertEquals(inPart.getOutcomesList(), failure(OutcomeUnknownException.class, call).outcomes());
  }

  @Test
  void aPaymentThatWasGivenUpIsNotMadeAgainWithoutAKey() throws Exception {
    PaycoreClient client = singly(client(first));
    List<ThrowingConsumer<CompletableFuture<?>>> ways = List.of(
        call -> call.cancel(false),
        call -> call.orTimeout(1, TimeUnit.MILLISECONDS).handle((_, error) -> error).get(),
        call -> assertThrows(TimeoutException.class, () -> call.get(1, TimeUnit.MILLISECONDS)));
    for (var giveUp : ways) {
      var call = client.callAsync(TRANSFER, transfer(""));
      var sent = first.next(TRANSFER);
      assertDoesNotThrow(() -> giveUp.accept(call));
      sent.respond(POSTED.getPosted());
      String key = failure(RefusedException.class, client.callAsync(TRANSFER, transfer(""))).earlierKey().orElseThrow();
      assertEquals(sent.request(TRANSFER).getIdempotencyKey(), key);
      var resumed = client.callAsync(TRANSFER, transfer(key));
      first.next(TRANSFER).respond(POSTED.getPosted());
      resumed.get();
    }
  }

  @Test
  void aKeyInUseHasItsOwnExceptionAndIsFinal() throws Exception {
    PaycoreClient client = singly(client(first));
    for (String code : List.of("KEY_REUSED", "KEY_TOO_OLD")) {
      // The second round is sent only if the first one's answer has settled the payment.
      var call = client.callAsync(TRANSFER, transfer(""));
      first.next(TRANSFER).cut();
      first.next(TRANSFER).fail(coded(Code.UNAUTHENTICATED, "UNAUTHENTICATED"));
      String key = failure(OutcomeUnknownException.class, call).idempotencyKey().orElseThrow();
      var resumed = client.callAsync(TRANSFER, transfer(key));
      first.next(TRANSFER).fail(coded(Code.FAILED_PRECONDITION, code));
      assertEquals(code, failure(KeyInUseException.class, resumed).code());
    }
  }

  @Test
  void anInterruptedWriteIsUnknown() throws Exception {
    PaycoreClient client = client(first);
    Thread.currentThread().interrupt();
    var unknown = assertThrows(OutcomeUnknownException.class, () -> client.call(TRANSFER, transfer("")));
    assertTrue(Thread.interrupted());
    var frame = first.nextFrame();
    assertEquals(frame.frame().getRequests(0).getTransfer().getIdempotencyKey(), unknown.idempotencyKey().orElseThrow());
  }

  @Test
  void badSettingsAreNamed() {
    for (String url : List.of("", "127.0.0.1:7100", "localhost:7100", "http://127.0.0.1:7100/v1", "http://127.0.0.1:1,")) {
      assertTrue(assertThrows(IllegalArgumentException.class, () -> PaycoreClient.builder(url)).getMessage().contains("https://HOST:PORT"));
    }
    var builder = PaycoreClient.builder(first.url());
    assertFalse(assertThrows(IllegalArgumentException.class, () -> builder.apiKey("pk_secret\n")).getMessage().contains("secret"));
    assertThrows(IllegalArgumentException.class, () -> builder.timeout(Duration.ZERO).build());
  }
}
