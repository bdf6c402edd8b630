package paycore.sdk;

import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import paycore.v1.PaymentsGrpc;
import paycore.v1.PaymentsOuterClass.SessionRequest;
import paycore.v1.PaymentsOuterClass.SessionResponse;

/**
 * One stream to a gateway, whose frames are shared by concurrent calls.
 *
 * <p>An item leaves at once while no frame is in flight, so a lone caller waits for nothing. Otherwise items gather until a frame
 * is answered, or for {@link #GATHER_MAX}, so that a slow shard's frames do not hold up new ones.
 *
 * <p>Repayments, top-ups, charges, their payments and refunds have a session of their own, in which each is a frame by itself. So
 * they keep their priority, and a slow one holds up no other.
 *
 * <p>A session resends nothing: each {@link Call} retries by itself. A <i>retired</i> session takes no more items, and ends after its
 * last frame.
 */
final class Session extends ClientCall.Listener<SessionResponse> {
  /** A few commits under load. Each frame can cost a log entry, which is as dear as dozens of transfers. */
  private static final Duration GATHER_MAX = Duration.ofMillis(10);
  /** A gateway ranks a frame with more requests as bulk, which waits behind single calls under overload. */
  private static final int FRAME_ITEMS_MAX = 1_024;

  /** Far below the gateway's 4 MiB, which would end the stream. */
  private static final int FRAME_BYTES_MAX = 1 << 20;

  private static final Duration OPEN_MAX = Duration.ofSeconds(3);

  /** By then a gateway has asked for a new connection, so that those added behind a load balancer get their share. */
  private static final Duration AGE_MAX = Duration.ofSeconds(160);

  private record Frame(List<FrameItem> items, Future<?> expiry) {}

  private final Gateway gateway;
  private final int frameItemsMax;

  /** Yields why the stream was not opened, if so. No frame is sent before, so a refusal leaves no doubt about any item. */
  private final CompletableFuture<Optional<Fault>> opened = new CompletableFuture<>();

  private final Map<Long, Frame> inFlight = new HashMap<>();
  private List<FrameItem> gathered = new ArrayList<>();
  private int gatheredBytes;
  private Future<?> gatherTimer;
  private long nextId;
  private volatile ClientCall<SessionRequest, SessionResponse> call;
  private volatile Connection connection;
  private volatile boolean isRetired;

  Session(Gateway gateway, boolean isForBatchedCalls) {
    this.gateway = gateway;
    frameItemsMax = isForBatchedCalls ? 1 : FRAME_ITEMS_MAX;
  }

  void open() {
    call = gateway.newCall(PaymentsGrpc.getSessionMethod(), CallOptions.DEFAULT, placed -> connection = placed);
    call.start(this, gateway.headers(new Metadata()));
    // Each response answers a frame in flight, and those are bounded.
    call.request(Integer.MAX_VALUE);
    Status tooLate = Status.DEADLINE_EXCEEDED.withDescription("no session was opened in time");
    Future<?> late = gateway.timer().after(OPEN_MAX, () -> failToOpen(tooLate, new Metadata()));
    opened.thenRun(() -> late.cancel(false));
  }

  boolean isRetired() {
    return isRetired;
  }

  void send(FrameItem item) {
    item.startClock(gateway);
    opened.thenAccept(failure -> {
      if (failure.isEmpty()) {
        connection.confirm(gateway, item.framed().additions()).thenAccept(objection -> admit(item, objection));
      } else if (failure.get().kind() == Fault.Kind.NOT_APPLIED) {
        item.fail(failure.get());
      } else {
        item.divert();
      }
    });
  }

  /** What the session cannot take may still work as a single call, which makes its own checks. */
  private void admit(FrameItem item, Optional<Fault> objection) {
    if (objection.filter(Fault::isRetryable).isPresent()) {
      // New calls no longer use this connection, so it can confirm nothing more.
      retire();
    }
    if (objection.isPresent() || !gather(item)) {
      item.divert();
    }
  }

  private synchronized boolean gather(FrameItem item) {
    if (isRetired) {
      return false;
    }
    gathered.add(item);
    gatheredBytes += item.framed().request().getSerializedSize();
    if (inFlight.isEmpty() || gathered.size() >= frameItemsMax || gatheredBytes >= FRAME_BYTES_MAX) {
      flush();
    } else if (gatherTimer == null) {
      gatherTimer = gateway.timer().after(GATHER_MAX, this::flush);
    }
    return true;
  }

  private synchronized void flush() {
    List<FrameItem> items = takeGathered();
    items.removeIf(item -> !item.markSent());
    if (items.isEmpty()) {
      return;
    }
    long id = nextId++;
    // The longest, so that a call near its end does not cut the others short.
    Duration timeout = items.stream().map(FrameItem::timeLeft).max(Duration::compareTo).orElseThrow();
    SessionRequest.Builder frame = SessionRequest.newBuilder().setId(id).setTimeoutMs((int) Math.max(1, timeout.toMillis()));
    items.forEach(item -> frame.addRequests(item.framed().request()));
    inFlight.put(id, new Frame(items, gateway.timer().after(timeout.plus(FrameItem.GRACE), () -> expire(id))));
    call.sendMessage(frame.build());
  }

  private List<FrameItem> takeGathered() {
    if (gatherTimer != null) {
      gatherTimer.cancel(false);
      gatherTimer = null;
    }
    List<FrameItem> items = gathered;
    gathered = new ArrayList<>();
    gatheredBytes = 0;
    return items;
  }

  /** A gateway answers every frame by its deadline, so this stream is stuck. The frame's items have their own clocks. */
  private synchronized void expire(long id) {
    if (inFlight.remove(id) != null) {
      retire();
    }
  }

  private synchronized void retire() {
    isRetired = true;
    flush();
    if (inFlight.isEmpty()) {
      call.cancel("the session is retired", null);
    }
  }

  private void failToOpen(Status status, Metadata trailers) {
    if (opened.isDone()) {
      return;
    }
    Fault fault = gateway.fault(status, trailers, connection != null);
    if (fault.kind() != Fault.Kind.NOT_APPLIED) {
      gateway.pauseSessions();
    }
    isRetired = true;
    opened.complete(Optional.of(fault));
    retire();
  }

  @Override
  public void onHeaders(Metadata headers) {
    gateway.timer().after(AGE_MAX, this::retire);
    opened.complete(Optional.empty());
  }

  @Override
  public void onMessage(SessionResponse response) {
    Frame frame;
    synchronized (this) {
      frame = inFlight.remove(response.getId());
      if (isRetired) {
        retire();
      } else if (inFlight.isEmpty()) {
        flush();
      }
    }
    if (frame == null) {
      return;
    }
    List<FrameItem> items = frame.items();
    for (int index = 0; index < items.size(); index++) {
      if (response.getOutcomesCount() == items.size()) {
        items.get(index).answer(response.getOutcomes(index));
      } else {
        items.get(index).lose(gateway.name() + " answered a frame with the wrong number of outcomes", null);
      }
    }
    frame.expiry().cancel(false);
  }

  @Override
  public void onClose(Status status, Metadata trailers) {
    failToOpen(status, trailers);
    List<FrameItem> lost;
    synchronized (this) {
      isRetired = true;
      lost = takeGathered();
      for (Frame frame : inFlight.values()) {
        frame.expiry().cancel(false);
        lost.addAll(frame.items());
      }
      inFlight.clear();
    }
    // The status is the stream's. Even a refusal says nothing about a frame that was sent before it.
    String why = "the session with " + gateway.name() + " ended with " + status.getCode() + " " + status.getDescription();
    lost.forEach(item -> item.lose(why, status.getCause()));
  }
}
