package paycore.sdk;

import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.AfterEach;
import paycore.v1.PaymentsGrpc;
import paycore.v1.PaymentsOuterClass.Failed;
import paycore.v1.PaymentsOuterClass.Outcome;
import paycore.v1.PaymentsOuterClass.Rejected;
import paycore.v1.PaymentsOuterClass.TransferRequest;
import paycore.v1.Resources.Posted;

/** The base of tests that play the gateways themselves. */
abstract class FakeCluster {
  static final MethodDescriptor<TransferRequest, Posted> TRANSFER = PaymentsGrpc.getTransferMethod();
  static final Outcome POSTED = Outcome.newBuilder().setPosted(Posted.newBuilder().setTransfer("transfers/tr_1")).build();

  final FakeGateway first = new FakeGateway();
  final FakeGateway second = new FakeGateway();

  private final List<PaycoreClient> clients = new ArrayList<>();

  @AfterEach
  void stop() {
    first.close();
    second.close();
    clients.forEach(PaycoreClient::close);
  }

  PaycoreClient client(FakeGateway... gateways) {
    String[] urls = List.of(gateways).stream().map(FakeGateway::url).toArray(String[]::new);
    clients.add(PaycoreClient.builder(urls).apiKey("pk_test").timeout(Duration.ofSeconds(45)).build());
    return clients.get(clients.size() - 1);
  }

  /** A view whose calls are gRPC calls of their own. */
  static PaycoreClient singly(PaycoreClient client) {
    return client.withHeader("paycore-proof", "face");
  }

  static TransferRequest transfer(String key) {
    return TransferRequest.newBuilder().setIdempotencyKey(key).setDebitAccount("acc_a").setCreditAccount("acc_b").build();
  }

  static Outcome failed(String code, boolean isRetryable) {
    Failed.Builder failed = Failed.newBuilder().setCode(code).setRetryable(isRetryable);
    return Outcome.newBuilder().setFailed(failed.setOutcomeUnknown(code.equals("OUTCOME_UNKNOWN"))).build();
  }

  static Outcome rejected(String code) {
    return Outcome.newBuilder().setRejected(Rejected.newBuilder().setCode(code).setReplayed(true)).build();
  }

  static <E extends PaycoreException> E failure(Class<E> type, CompletableFuture<?> call) {
    return assertInstanceOf(type, assertThrows(ExecutionException.class, call::get).getCause());
  }
}
