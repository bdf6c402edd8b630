package paycore.sdk;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static paycore.sdk.FakeGateway.coded;

import io.grpc.Context;
import io.grpc.InsecureChannelCredentials;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status.Code;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import paycore.v1.ChargesGrpc;
import paycore.v1.ChargesOuterClass.CreateChargeRequest;
import paycore.v1.PaymentsOuterClass.BatchedCall;
import paycore.v1.PaymentsOuterClass.Outcome;
import paycore.v1.PaymentsOuterClass.Request;
import paycore.v1.PaymentsOuterClass.TransferRequest;
import paycore.v1.Resources.Posted;

class SessionTest extends FakeCluster {
  private static final MethodDescriptor<CreateChargeRequest, Posted> CREATE_CHARGE = ChargesGrpc.getCreateChargeMethod();

  private static Outcome echo(Request request) {
    return Outcome.newBuilder().setPosted(Posted.newBuilder().setTransfer(request.getTransfer().getIdempotencyKey())).build();
  }

  /** Reads frames, without answering, until they have so many requests. */
  private List<FakeGateway.Received> frames(int requests) throws InterruptedException {
    List<FakeGateway.Received> frames = new ArrayList<>();
    for (int seen = 0; seen < requests; seen += frames.get(frames.size() - 1).frame().getRequestsCount()) {
      frames.add(first.nextFrame());
    }
    return frames;
  }

  @Test
  void concurrentCallsShareFramesAndEachGetsItsOwnOutcome() throws Exception {
    PaycoreClient client = client(first);
    var calls = IntStream.range(0, 3_000).mapToObj(index -> client.callAsync(TRANSFER, transfer("k" + index))).toList();
    List<FakeGateway.Received> frames = frames(calls.size());
    assertTrue(frames.size() < calls.size() / 4, frames.size() + " frames");
    for (int index = frames.size() - 1; index >= 0; index--) {
      List<Request> requests = frames.get(index).frame().getRequestsList();
      frames.get(index).answer(requests.stream().map(SessionTest::echo).toList());
    }
    for (int index = 0; index < calls.size(); index++) {
      assertEquals("k" + index, calls.get(index).get().getTransfer());
    }
  }

  @Test
  void aGatheredFrameStaysBelowTheSizeOfBulk() throws Exception {
    Gateways gateways = new Gateways(List.of(URI.create(first.url())), url -> InsecureChannelCredentials.create(), new Metadata());
    Settings settings = new Settings(Duration.ofSeconds(45), new Metadata(), null);
    // While the timer is held up, only its size ends a frame.
    CompletableFuture<Void> timerMayGoOn = new CompletableFuture<>();
    gateways.timer().after(Duration.ZERO, timerMayGoOn::join);
    for (int index = 0; index < 2_100; index++) {
      Call.start(gateways, Operation.of(TRANSFER, transfer("k" + index), settings), settings.timeout(), (future, task) -> task.run());
    }
    List<FakeGateway.Received> frames = frames(2_049);
    timerMayGoOn.complete(null);
    frames.add(first.nextFrame());
    assertEquals(List.of(1, 1_024, 1_024, 51), frames.stream().map(frame -> frame.frame().getRequestsCount()).toList());
    frames.forEach(frame -> frame.answerAll(POSTED));
    gateways.close();
  }

  @Test
  void chargesShareASessionAndDoNotWaitForEachOther() throws Exception {
    PaycoreClient client = client(first);
    var charges = IntStream.range(0, 50).mapToObj(index -> CreateChargeRequest.newBuilder().setIdempotencyKey("k" + index).build());
    var calls = charges.map(charge -> client.callAsync(CREATE_CHARGE, charge)).toList();
    List<FakeGateway.Received> frames = frames(calls.size());
    assertEquals(calls.size(), frames.size());
    for (FakeGateway.Received frame : frames.reversed()) {
      assertEquals(frames.getFirst().call(), frame.call());
      BatchedCall call = frame.frame().getRequests(0).getCall();
      assertEquals("/paycore.v1.Charges/CreateCharge", call.getMethod());
      frame.answerAll(POSTED);
      String key = CreateChargeRequest.parseFrom(call.getRequest()).getIdempotencyKey();
      assertEquals(POSTED.getPosted(), calls.get(Integer.parseInt(key.substring(1))).get());
    }
  }

  @Test
  void aChargeGoesSinglyToAnOlderGatewayOrWithAMerchantKey() throws Exception {
    first.lacks.add("paycore.v1.Request.call");
    var call = client(first).callAsync(CREATE_CHARGE, CreateChargeRequest.getDefaultInstance());
    first.next(CREATE_CHARGE).respond(POSTED.getPosted());
    assertEquals(POSTED.getPosted(), call.get());
    try (PaycoreClient merchant = PaycoreClient.builder(second.url()).apiKey("pmk_test").timeout(Duration.ofSeconds(45)).build()) {
      call = merchant.callAsync(CREATE_CHARGE, CreateChargeRequest.getDefaultInstance());
      second.next(CREATE_CHARGE).respond(POSTED.getPosted());
      assertEquals(POSTED.getPosted(), call.get());
    }
  }

  @Test
  void aFrameWithTheWrongNumberOfOutcomesIsResent() throws Exception {
    var call = client(first).callAsync(TRANSFER, transfer("k"));
    first.nextFrame().answer(List.of(POSTED, POSTED));
    first.nextFrame().answerAll(failed("INVALID_FIELD", false));
    failure(OutcomeUnknownException.class, call);
  }

  @Test
  void aRefusalThatEndsTheStreamLeavesItsFramesInDoubt() throws Exception {
    var call = client(first).callAsync(TRANSFER, transfer("k"));
    var frame = first.nextFrame();
    first.sessionRefusal = coded(Code.UNAUTHENTICATED, "UNAUTHENTICATED");
    frame.fail(coded(Code.UNAUTHENTICATED, "UNAUTHENTICATED"));
    first.next(TRANSFER).fail(coded(Code.UNAUTHENTICATED, "UNAUTHENTICATED"));
    failure(OutcomeUnknownException.class, call);
  }

  @Test
  void aKeyThatMayOpenNoSessionCallsSingly() throws Exception {
    first.sessionRefusal = coded(Code.PERMISSION_DENIED, "PERMISSION_DENIED");
    var call = client(first).callAsync(TRANSFER, transfer("k"));
    first.next(TRANSFER).respond(POSTED.getPosted());
    assertEquals(POSTED.getPosted(), call.get());
  }

  @Test
  void aSessionOutlivesTheContextOfItsFirstCaller() throws Exception {
    PaycoreClient client = client(first);
    Context.CancellableContext context = Context.current().withCancellation();
    var call = context.call(() -> client.callAsync(TRANSFER, transfer("k")));
    var frame = first.nextFrame();
    context.close();
    frame.answerAll(failed("INVALID_FIELD", false));
    failure(RefusedException.class, call);
  }

  @Test
  void aCallbackMayWaitForAnotherCall() throws Exception {
    PaycoreClient client = client(first);
    var both = client.callAsync(TRANSFER, transfer("one")).thenApply(posted -> client.call(TRANSFER, transfer("two")));
    first.nextFrame().answerAll(POSTED);
    first.nextFrame().answerAll(POSTED);
    assertEquals(POSTED.getPosted(), both.get());
  }

  @Test
  void aWriteKeepsTheJvmAliveUntilItsCallbackReturns() throws Exception {
    Set<Thread> before = Thread.getAllStackTraces().keySet();
    CompletableFuture<Void> mayReturn = new CompletableFuture<>();
    client(first).callAsync(TRANSFER, transfer("k")).thenRun(mayReturn::join);
    Thread keeper = Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().equals("paycore-writes") && !before.contains(thread)).findAny().orElseThrow();
    assertFalse(keeper.isDaemon());
    first.nextFrame().answerAll(POSTED);
    assertFalse(keeper.join(Duration.ofMillis(300)));
    mayReturn.complete(null);
    assertTrue(keeper.join(Duration.ofSeconds(45)));
  }

  @Test
  void aFullClientTurnsACallAwayUnsent() throws Exception {
    PaycoreClient client = client(first);
    TransferRequest large = transfer("k").toBuilder().setDebitAccount("a".repeat(3_900_000)).build();
    var calls = IntStream.range(0, 17).mapToObj(index -> client.callAsync(TRANSFER, large)).toList();
    var turnedAway = client.withTimeout(Duration.ofMillis(50)).callAsync(TRANSFER, large);
    assertEquals("CLIENT_BUSY", failure(UnavailableException.class, turnedAway).code());
    for (int index = 0; index < calls.size(); index++) {
      first.next(TRANSFER).respond(POSTED.getPosted());
    }
    TransferRequest tooLarge = large.toBuilder().setCreditAccount(large.getDebitAccount()).build();
    assertEquals("BODY_TOO_LARGE", assertThrows(RefusedException.class, () -> client.call(TRANSFER, tooLarge)).code());
  }

  @Test
  void closingWaitsForCallsInFlightAndRefusesNewOnes() throws Exception {
    PaycoreClient client = client(first);
    var call = client.callAsync(TRANSFER, transfer("k"));
    var frame = first.nextFrame();
    var wasDoneAtClose = CompletableFuture.supplyAsync(() -> {
      client.close();
      return call.isDone();
    });
    // Until closing has begun, a probe is sent, and is refused here.
    for (var probe = singly(client).callAsync(TRANSFER, transfer("p")); !probe.isDone();
        probe = singly(client).callAsync(TRANSFER, transfer("p"))) {
      first.next(TRANSFER).fail(coded(Code.INVALID_ARGUMENT, "INVALID_FIELD"));
    }
    assertEquals("CLIENT_CLOSED", assertThrows(UnavailableException.class, () -> client.call(TRANSFER, transfer("late"))).code());
    assertFalse(wasDoneAtClose.isDone());
    frame.cut();
    first.nextFrame().answerAll(POSTED);
    assertTrue(wasDoneAtClose.get());
    assertEquals(POSTED.getPosted(), call.get());
  }
}
