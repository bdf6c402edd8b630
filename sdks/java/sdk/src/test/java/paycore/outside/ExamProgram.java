package paycore.outside;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import paycore.sdk.OutcomeUnknownException;
import paycore.sdk.PaycoreClient;
import paycore.sdk.RejectedException;
import paycore.sdk.UnavailableException;
import paycore.v1.MoneyOuterClass.Money;
import paycore.v1.PaymentsGrpc;
import paycore.v1.PaymentsOuterClass.TransferRequest;

/**
 * A program for {@code paycore sandbox exam}. It pays the orders on its standard input, all at once.
 */
public final class ExamProgram {
  private ExamProgram() {}

  /** Reads lines of {@code ID PAYER PAYEE AMOUNT CURRENCY}, and prints {@code ID paid} or {@code ID rejected} for each. */
  public static void main(String[] arguments) {
    var builder = PaycoreClient.builder(System.getenv("PAYCORE_EXAM_GRPC")).apiKey(System.getenv("PAYCORE_API_KEY"));
    try (PaycoreClient client = builder.timeout(Duration.ofSeconds(9)).build()) {
      List<CompletableFuture<Void>> payments = new BufferedReader(new InputStreamReader(System.in, UTF_8)).lines()
          .map(line -> line.split(" "))
          .map(order -> pay(client, request(order)).thenAccept(outcome -> System.out.println(order[0] + " " + outcome)))
          .toList();
      payments.forEach(CompletableFuture::join);
    }
  }

  /** The order's id is its key, so a restarted program pays nothing twice. */
  private static TransferRequest request(String[] order) {
    return TransferRequest.newBuilder()
        .setIdempotencyKey(order[0])
        .setDebitAccount(order[1])
        .setCreditAccount(order[2])
        .setAmount(Money.newBuilder().setUnitsMinor(Long.parseLong(order[3])).setCurrencyCode(order[4]))
        .build();
  }

  private static CompletableFuture<String> pay(PaycoreClient client, TransferRequest request) {
    return client.callAsync(PaymentsGrpc.getTransferMethod(), request).thenApply(posted -> "paid").exceptionallyCompose(wrapped -> {
      Throwable error = wrapped.getCause();
      if (error instanceof RejectedException) {
        return CompletableFuture.completedFuture("rejected");
      }
      if (error instanceof OutcomeUnknownException || error instanceof UnavailableException) {
        Executor later = CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS);
        return CompletableFuture.supplyAsync(() -> request, later).thenCompose(same -> pay(client, same));
      }
      throw new CompletionException(error);
    });
  }
}
