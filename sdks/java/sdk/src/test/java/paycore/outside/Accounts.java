package paycore.outside;

import paycore.sdk.PaycoreClient;
import paycore.v1.MoneyOuterClass.Money;
import paycore.v1.PaymentsGrpc;
import paycore.v1.PaymentsOuterClass.GetAccountRequest;
import paycore.v1.PaymentsOuterClass.OpenAccountRequest;
import paycore.v1.PaymentsOuterClass.TransferRequest;

/** Accounts and transfers in yuan. */
final class Accounts {
  private Accounts() {}

  static Money fen(long amount) {
    return Money.newBuilder().setCurrencyCode("CNY").setUnitsMinor(amount).build();
  }

  static String open(PaycoreClient client, long balance) {
    var request = OpenAccountRequest.newBuilder().setCurrencyCode("CNY").setOpeningBalance(fen(balance));
    return client.call(PaymentsGrpc.getOpenAccountMethod(), request.build()).getResource();
  }

  static long balance(PaycoreClient client, String account) {
    var request = GetAccountRequest.newBuilder().setName(account).build();
    return client.call(PaymentsGrpc.getGetAccountMethod(), request).getPosted().getUnitsMinor();
  }

  static TransferRequest.Builder transfer(String payer, String payee, long amount) {
    return TransferRequest.newBuilder().setDebitAccount(payer).setCreditAccount(payee).setAmount(fen(amount));
  }
}
