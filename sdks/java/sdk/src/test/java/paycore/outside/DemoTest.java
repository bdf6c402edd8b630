package paycore.outside;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static paycore.outside.Accounts.balance;
import static paycore.outside.Accounts.fen;
import static paycore.outside.Accounts.open;
import static paycore.outside.Accounts.transfer;
import static paycore.v1.PaymentsGrpc.getTransferMethod;

import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.Signature;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import paycore.sdk.Device;
import paycore.sdk.PaycoreClient;
import paycore.sdk.RefusedException;
import paycore.sdk.RejectedException;
import paycore.sdk.ServerStream;
import paycore.sdk.Webhook;
import paycore.v1.CustomersGrpc;
import paycore.v1.CustomersOuterClass.PayRequest;
import paycore.v1.CustomersOuterClass.SetPasswordRequest;
import paycore.v1.EventsGrpc;
import paycore.v1.EventsOuterClass.Event;
import paycore.v1.EventsOuterClass.GetEndpointSecretRequest;
import paycore.v1.EventsOuterClass.ListEventsRequest;
import paycore.v1.EventsOuterClass.ListEventsResponse;
import paycore.v1.EventsOuterClass.SetEndpointRequest;
import paycore.v1.FeedGrpc;
import paycore.v1.FeedOuterClass.DivideFeedRequest;
import paycore.v1.FeedOuterClass.FeedBatch;
import paycore.v1.FeedOuterClass.WatchFeedBatchesRequest;
import paycore.v1.PaymentsGrpc;
import paycore.v1.PaymentsOuterClass.ListPostingsRequest;
import paycore.v1.PaymentsOuterClass.ListPostingsResponse;
import paycore.v1.PaymentsOuterClass.OpenAccountRequest;
import paycore.v1.WalletsGrpc;
import paycore.v1.WalletsOuterClass.CreateDeviceKeyRequest;

@EnabledIfEnvironmentVariable(named = "PAYCORE", matches = ".+")
class DemoTest {
  private static Demo demo;
  private static PaycoreClient client;

  private final String payer = open(client, 10_000);
  private final String payee = open(client, 1);

  @BeforeAll
  static void start() throws Exception {
    demo = new Demo();
    client = PaycoreClient.builder(demo.url()).timeout(Processes.PATIENCE).build();
  }

  @AfterAll
  static void stop() throws Exception {
    try {
      client.close();
    } finally {
      demo.close();
    }
  }

  @Test
  void concurrentTransfersPayOnceForEachKeyAndAreListedInPages() {
    var calls = IntStream.range(0, 400)
        .mapToObj(index -> transfer(payer, payee, 1).setIdempotencyKey("tea-" + index / 2).setMemo("茶").build())
        .map(request -> client.callAsync(getTransferMethod(), request))
        .toList();
    assertEquals(200, calls.stream().map(call -> call.join().getTransfer()).distinct().count());
    assertEquals(9_800, balance(client, payer));

    var postings = ListPostingsRequest.newBuilder().setParent(payer).setPageSize(64).build();
    assertEquals(200, client.list(PaymentsGrpc.getListPostingsMethod(), postings, ListPostingsResponse::getPostingsList)
        .filter(posting -> posting.getMemo().equals("茶")).count());
    var events = ListEventsRequest.newBuilder().setParent(payer).setPageSize(64).build();
    assertEquals(201, client.list(EventsGrpc.getListEventsMethod(), events, ListEventsResponse::getEventsList).count());
  }

  @Test
  void aFrameAndASingleCallGiveTheSameErrors() {
    for (PaycoreClient view : List.of(client, client.withHeader("paycore-proof", "face"))) {
      var rejected = assertThrows(RejectedException.class,
          () -> view.call(getTransferMethod(), transfer(payer, payee, 20_000).setIdempotencyKey("large").build()));
      assertEquals(List.of("INSUFFICIENT", "10000"), List.of(rejected.code(), rejected.metadata().get("available")));
      assertEquals(view != client, rejected.isReplayed());
      var refused = assertThrows(RefusedException.class, () -> view.call(getTransferMethod(), transfer(payer, "nobody", 1).build()));
      assertEquals("credit_account", refused.violations().get(0).getField());
    }
  }

  @Test
  void thePartsOfTheFeedHaveEachEventOnceAndInBatches() throws Exception {
    List<String> payees = IntStream.range(0, 32).mapToObj(index -> open(client, 1)).toList();
    Set<String> paid = payees.stream().map(each -> client.callAsync(getTransferMethod(), transfer(payer, each, 5).build())).toList()
        .stream().map(call -> call.join().getTransfer()).collect(Collectors.toSet());

    record Seen(String part, List<String> transfers) {}

    BlockingQueue<Seen> batches = new LinkedBlockingQueue<>();
    List<ServerStream<FeedBatch>> parts = new ArrayList<>();
    for (String cursor : client.call(FeedGrpc.getDivideFeedMethod(), DivideFeedRequest.newBuilder().setParts(2).build()).getCursorsList()) {
      var request = WatchFeedBatchesRequest.newBuilder().setCursor(cursor).addTypes("account.credited").build();
      var part = client.stream(FeedGrpc.getWatchFeedBatchesMethod(), request);
      parts.add(part);
      new Thread(() -> part.forEach(batch -> batches.add(
          new Seen(cursor, batch.getEventsList().stream().map(Event::getSubject).filter(paid::contains).toList())))).start();
    }
    List<Seen> seen = new ArrayList<>();
    while (!seen.stream().flatMap(batch -> batch.transfers().stream()).toList().containsAll(paid)) {
      seen.add(batches.take());
    }
    parts.forEach(ServerStream::close);
    seen.removeIf(batch -> batch.transfers().isEmpty());
    assertEquals(paid.size(), seen.stream().mapToInt(batch -> batch.transfers().size()).sum());
    assertEquals(2, seen.stream().map(Seen::part).distinct().count());
    assertTrue(seen.size() < paid.size(), seen.size() + " batches");
  }

  @Test
  void aWebhookIsVerifiedAndDecrypted() throws Exception {
    try (Receiver receiver = new Receiver()) {
      client.call(EventsGrpc.getSetEndpointMethod(), SetEndpointRequest.newBuilder().setAccount(payee).setUrl(receiver.url()).build());
      var secret = client.call(EventsGrpc.getGetEndpointSecretMethod(), GetEndpointSecretRequest.newBuilder().setAccount(payee).build());
      String paid = client.call(getTransferMethod(), transfer(payer, payee, 888).setMemo("龙井").build()).getTransfer();
      Receiver.Delivery delivery = receiver.next();
      Webhook.Event event = new Webhook(secret).verify(delivery.body(), delivery.headers()::getFirst);
      assertEquals(List.of("paycore.account.credited.v1", payee, paid), List.of(event.type(), event.source(), event.subject()));
      assertTrue(event.data().contains("龙井"), event.data());
    }
  }

  @Test
  void aDevicePaysFromAProtectedWallet() throws Exception {
    var protect = OpenAccountRequest.newBuilder().setCurrencyCode("CNY").setOpeningBalance(fen(1_000)).setIsProtected(true);
    String wallet = client.call(PaymentsGrpc.getOpenAccountMethod(), protect.build()).getResource();
    client.call(CustomersGrpc.getSetPasswordMethod(), SetPasswordRequest.newBuilder().setAccount(wallet).setNewPassword("135790").build());
    KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
    generator.initialize(256);
    KeyPair phone = generator.generateKeyPair();
    String publicKey = Base64.getUrlEncoder().withoutPadding().encodeToString(phone.getPublic().getEncoded());
    var enrol = CreateDeviceKeyRequest.newBuilder().setAccount(wallet).setPassword("135790").setPublicKey(publicKey);
    PaycoreClient signing = client.withDevice(new Device(client.call(WalletsGrpc.getCreateDeviceKeyMethod(), enrol.build()), message -> {
      Signature signature = Signature.getInstance("SHA256withECDSA");
      signature.initSign(phone.getPrivate());
      signature.update(message);
      return Device.Assertion.of(signature.sign());
    }));

    var framed = transfer(wallet, payee, 100).build();
    assertEquals("AUTHORIZATION_NEEDED", assertThrows(RejectedException.class, () -> client.call(getTransferMethod(), framed)).code());
    signing.call(getTransferMethod(), framed);
    var single = PayRequest.newBuilder().setPayerAccount(wallet).setPayee(payee).setAmount(fen(20)).build();
    assertTrue(signing.call(CustomersGrpc.getPayMethod(), single).hasPostTime());
    assertEquals(880, balance(signing, wallet));
  }
}
