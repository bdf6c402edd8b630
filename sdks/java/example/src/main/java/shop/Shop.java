package shop;

import static paycore.v1.PaymentsGrpc.getTransferMethod;

import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import paycore.sdk.PaycoreClient;
import paycore.sdk.RejectedException;
import paycore.v1.MoneyOuterClass.Money;
import paycore.v1.PaymentsOuterClass.TransferRequest;

/** Pays invoices on the demo. */
public final class Shop {
  private Shop() {}

  public static void main(String[] arguments) {
    try (PaycoreClient client = PaycoreClient.builder(System.getProperty("url", "http://127.0.0.1:7100")).build()) {
      var payments = IntStream.range(0, 100).mapToObj(number -> client.callAsync(getTransferMethod(), invoice(number, 10))).toList();
      System.out.println("paid " + payments.stream().map(CompletableFuture::join).filter(posted -> !posted.getReplayed()).count());

      try {
        client.call(getTransferMethod(), invoice(100, 1_000_000_000));
      } catch (RejectedException rejection) {
        System.out.println(rejection.code());
      }
    }
  }

  private static TransferRequest invoice(int number, long fen) {
    return TransferRequest.newBuilder()
        .setIdempotencyKey("invoice-" + number)
        .setDebitAccount("acc_lin")
        .setCreditAccount("acc_wang")
        .setAmount(Money.newBuilder().setCurrencyCode("CNY").setUnitsMinor(fen))
        .build();
  }
}
