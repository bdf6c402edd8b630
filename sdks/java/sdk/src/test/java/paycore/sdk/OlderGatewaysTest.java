package paycore.sdk;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.Metadata;
import io.grpc.Status;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import paycore.v1.EnvelopesGrpc;
import paycore.v1.EnvelopesOuterClass.CreateEnvelopeRequest;
import paycore.v1.PaymentsOuterClass.OpenAccountRequest;
import paycore.v1.PaymentsOuterClass.Request;
import paycore.v1.PaymentsOuterClass.SubmitBatchRequest;
import paycore.v1.PaymentsOuterClass.TransferRequest;
import paycore.v1.Resources.AccountKind;

class OlderGatewaysTest extends FakeCluster {
  private static final String VALUE_DATE = "paycore.v1.TransferRequest.value_date";
  private static final TransferRequest BACKDATED = transfer("k").toBuilder().setValueDate("2026-12-31").build();

  @Test
  void additionsAreFoundAtAnyDepth() {
    var open = OpenAccountRequest.newBuilder().setKind(AccountKind.ACCOUNT_KIND_OVERDRAFT).setIsProtected(false).putMetadata("a", "b");
    var batch = SubmitBatchRequest.newBuilder()
        .addRequests(Request.newBuilder().setOpenAccount(open))
        .addRequests(Request.newBuilder().setTransfer(BACKDATED.toBuilder().setBatch("harmless")));
    Set<String> expected = Set.of(
        VALUE_DATE,
        "paycore.v1.AuditLog",
        "paycore.v1.AccountKind.ACCOUNT_KIND_OVERDRAFT",
        "paycore.v1.OpenAccountRequest.is_protected",
        "paycore.v1.OpenAccountRequest.metadata");
    assertEquals(expected, Additions.of(batch.build(), Settings.with(new Metadata(), "paycore-reason", "audit")));
    assertEquals(Set.of(), Additions.of(transfer("k"), new Metadata()));
  }

  @Test
  void aConnectionIsAskedOnceAndOnlyAboutAdditions() throws Exception {
    PaycoreClient client = client(first);
    for (TransferRequest request : List.of(transfer("plain"), BACKDATED, BACKDATED)) {
      var call = client.callAsync(TRANSFER, request);
      first.nextFrame().answerAll(POSTED);
      call.get();
      assertEquals(request == BACKDATED ? 1 : 0, first.questions.get());
    }
  }

  @Test
  void aRequestGoesOnlyToAGatewayThatKnowsIt() throws Exception {
    first.lacks.add(VALUE_DATE);
    var call = client(first, second).callAsync(TRANSFER, BACKDATED);
    second.nextFrame().answerAll(POSTED);
    call.get();

    var refused = assertThrows(RefusedException.class, () -> client(first).call(TRANSFER, BACKDATED));
    assertEquals("GATEWAY_TOO_OLD", refused.code());
    assertTrue(refused.getMessage().contains(VALUE_DATE), refused.getMessage());
    assertEquals(0, first.unread());
  }

  @Test
  void aGatewayWithoutReflectionGetsNoAddition() {
    first.hasReflection = false;
    assertEquals("GATEWAY_TOO_OLD", assertThrows(RefusedException.class, () -> client(first).call(TRANSFER, BACKDATED)).code());
    assertEquals(0, first.unread());
  }

  @Test
  void anOlderGatewayAtTheSameAddressIsAskedAgainAndTheOutcomeStaysUnknown() throws Exception {
    int port = first.port();
    var call = client(first).callAsync(TRANSFER, BACKDATED);
    first.nextFrame();
    first.close();
    try (FakeGateway older = new FakeGateway(port, VALUE_DATE)) {
      assertTrue(failure(OutcomeUnknownException.class, call).getMessage().contains("GATEWAY_TOO_OLD"));
      assertEquals(0, older.unread());
    }
  }

  @Test
  void aCommandThatOlderFramesLackIsSentSingly() throws Exception {
    first.lacks.add("paycore.v1.Request.create_envelope");
    var method = EnvelopesGrpc.getCreateEnvelopeMethod();
    var call = client(first).callAsync(method, CreateEnvelopeRequest.getDefaultInstance());
    first.next(method).respond(POSTED.getPosted());
    assertEquals(POSTED.getPosted(), call.get());
  }

  @Test
  void aMissingMethodIsTriedAtEachGateway() throws Exception {
    var call = singly(client(first, second)).callAsync(TRANSFER, transfer("k"));
    first.next(TRANSFER).fail(Status.UNIMPLEMENTED.asRuntimeException());
    second.next(TRANSFER).fail(Status.UNIMPLEMENTED.asRuntimeException());
    assertEquals("GATEWAY_TOO_OLD", failure(RefusedException.class, call).code());
  }
}
