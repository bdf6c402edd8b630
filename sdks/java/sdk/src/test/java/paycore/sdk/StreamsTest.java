package paycore.sdk;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static paycore.sdk.FakeGateway.coded;

import io.grpc.Status.Code;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import paycore.v1.BillsGrpc;
import paycore.v1.BillsOuterClass.DownloadBillRequest;
import paycore.v1.EventsGrpc;
import paycore.v1.EventsOuterClass.Event;
import paycore.v1.EventsOuterClass.WatchEventsRequest;
import paycore.v1.FeedGrpc;
import paycore.v1.FeedOuterClass.FeedBatch;
import paycore.v1.FeedOuterClass.WatchFeedBatchesRequest;
import paycore.v1.ListsGrpc;
import paycore.v1.ListsOuterClass.ListAccountsRequest;
import paycore.v1.ListsOuterClass.ListAccountsResponse;
import paycore.v1.Resources.Account;

class StreamsTest extends FakeCluster {
  private static CompletableFuture<Void> inThread(Runnable task) {
    return CompletableFuture.runAsync(task, work -> new Thread(work).start());
  }

  @Test
  void theFeedResumesAtItsLastCursorUntilItIsRefused() throws Exception {
    var method = FeedGrpc.getWatchFeedBatchesMethod();
    List<String> cursors = new CopyOnWriteArrayList<>();
    var feed = client(first, second).stream(method, WatchFeedBatchesRequest.newBuilder().setCursor("0").addTypes("charge.*").build());
    var reader = inThread(() -> feed.forEach(batch -> cursors.add(batch.getCursor())));

    var broken = first.next(method);
    broken.send(FeedBatch.newBuilder().setCursor("1").build());
    broken.send(FeedBatch.newBuilder().setCursor("2").build());
    broken.cut();
    var drained = second.next(method);
    assertEquals(WatchFeedBatchesRequest.newBuilder().setCursor("2").addTypes("charge.*").build(), drained.request(method));
    drained.respond(FeedBatch.newBuilder().setCursor("3").build());
    var last = first.next(method);
    assertEquals("3", last.request(method).getCursor());
    last.fail(coded(Code.INVALID_ARGUMENT, "CURSOR_LOST"));

    assertEquals("CURSOR_LOST", failure(RefusedException.class, reader).code());
    assertEquals(List.of("1", "2", "3"), cursors);
  }

  @Test
  void anAccountsEventsResumeAfterTheLastAndEndWithTheClient() throws Exception {
    var method = EventsGrpc.getWatchEventsMethod();
    PaycoreClient client = client(first);
    var reader = inThread(() -> client.stream(method, WatchEventsRequest.getDefaultInstance()).forEach(event -> { }));
    first.next(method).respond(Event.newBuilder().setId("evt_1").build());
    assertEquals("evt_1", first.next(method).request(method).getAfter());
    client.close();
    assertEquals("CLIENT_CLOSED", failure(UnavailableException.class, reader).code());
  }

  @Test
  void aFeedThatOpensAndBreaksAtOnceIsAnOutage() throws Exception {
    var method = FeedGrpc.getWatchFeedBatchesMethod();
    var feed = client(first).withTimeout(Duration.ofSeconds(1)).stream(method, WatchFeedBatchesRequest.getDefaultInstance());
    var reader = inThread(() -> feed.forEach(batch -> { }));
    int attempts = 0;
    while (!reader.isDone()) {
      if (first.unread() > 0) {
        first.next(method).cut();
        assertTrue(++attempts < 50, "the stream neither backs off nor gives up");
      }
      Thread.sleep(5);
    }
    failure(UnavailableException.class, reader);
  }

  @Test
  void aQuietStreamResumesAfterMoreThanItsTimeout() throws Exception {
    var method = EventsGrpc.getWatchEventsMethod();
    PaycoreClient client = client(first);
    // Connecting must not count against the short timeout.
    client.callAsync(TRANSFER, transfer("k"));
    first.nextFrame().answerAll(POSTED);
    var events = client.withTimeout(Duration.ofSeconds(2)).stream(method, WatchEventsRequest.getDefaultInstance());
    var reader = inThread(() -> assertEquals("evt_1", events.iterator().next().getId()));
    var quiet = first.next(method);
    Thread.sleep(2_100);
    quiet.cut();
    first.next(method).send(Event.newBuilder().setId("evt_1").build());
    reader.get();
  }

  @Test
  void closingAStreamEndsItsIteration() throws Exception {
    var method = EventsGrpc.getWatchEventsMethod();
    var events = client(first).stream(method, WatchEventsRequest.getDefaultInstance());
    var reader = inThread(() -> assertFalse(events.iterator().hasNext()));
    first.next(method);
    events.close();
    reader.get();
  }

  @Test
  void aDownloadIsNotBegunAgainAfterItsFirstPart() throws Exception {
    var method = BillsGrpc.getDownloadBillMethod();
    var bill = client(first).stream(method, DownloadBillRequest.getDefaultInstance());
    var reader = inThread(() -> bill.forEach(part -> { }));
    first.next(method).cut();
    var begun = first.next(method);
    begun.send(Event.getDefaultInstance());
    begun.cut();
    failure(UnavailableException.class, reader);
    assertEquals(0, first.unread());
  }

  @Test
  void aListGoesOnAfterAnEmptyPage() throws Exception {
    var method = ListsGrpc.getListAccountsMethod();
    var accounts = client(first).list(method, ListAccountsRequest.getDefaultInstance(), ListAccountsResponse::getAccountsList);
    var reader = inThread(() -> assertEquals(List.of("last"), accounts.map(Account::getName).toList()));
    first.next(method).respond(ListAccountsResponse.newBuilder().setNextPageToken("more").build());
    var page = first.next(method);
    page.respond(ListAccountsResponse.newBuilder().addAccounts(Account.newBuilder().setName("last")).build());
    reader.get();
    assertEquals("more", page.request(method).getQuery().getPageToken());
    assertEquals("1", page.header("paycore-assets"));
  }
}
