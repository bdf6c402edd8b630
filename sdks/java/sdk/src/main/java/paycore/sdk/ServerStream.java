package paycore.sdk;

import com.google.protobuf.Message;
import io.grpc.CallOptions;
import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.util.Iterator;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/**
 * The responses of a streaming call, for one thread to iterate once. The next is fetched only when the last has been taken.
 *
 * <p>The feed and an account's events resume after a break, with no gap and no repeat. They end only with a {@link PaycoreException}: a
 * refusal, or an outage longer than the timeout. Any other stream is retried until its first response.
 */
public final class ServerStream<R extends Message> implements Iterable<R>, AutoCloseable {
  /** The field of a response that resumes after it, and the field of the request that takes it. */
  private record Cursor(String responseField, String requestField) {}

  private static final Map<String, Cursor> CURSORS = Map.of(
      "WatchFeed", new Cursor("cursor", "cursor"),
      "WatchFeedBatches", new Cursor("cursor", "cursor"),
      "WatchEvents", new Cursor("id", "after"));

  /** A quiet stream that was open this long has worked. A proxy can open one for a moment without any gateway behind it. */
  private static final Duration WORKING_AFTER = Duration.ofSeconds(1);

  private final Reader<?> reader;
  private volatile boolean isClosed;

  <Q extends Message> ServerStream(Gateways gateways, MethodDescriptor<Q, R> method, Q request, Settings settings) {
    if (method.getType() != MethodDescriptor.MethodType.SERVER_STREAMING) {
      throw new IllegalArgumentException(method.getFullMethodName() + " is not a stream of responses; use PaycoreClient.call");
    }
    reader = new Reader<>(gateways, method, request, settings);
  }

  /** Its {@code hasNext} blocks, and throws a {@link PaycoreException} if the stream fails. */
  @Override
  public Iterator<R> iterator() {
    return reader;
  }

  /** Ends the iteration. Any thread may call it. */
  @Override
  public void close() {
    isClosed = true;
    reader.cancel("the stream is closed");
  }

  /** One gRPC call of the stream. */
  private final class Attempt implements Exchange.Receiver<R> {
    /** Holds one response at most, and then the end, which is empty. */
    private final BlockingQueue<Optional<R>> responses = new LinkedBlockingQueue<>();
    private volatile long openedAt;
    private volatile boolean isOpen;
    private volatile boolean hasWorked;
    private volatile Optional<Fault> fault;

    @Override
    public void opened() {
      openedAt = System.nanoTime();
      isOpen = true;
    }

    @Override
    public void received(R response) {
      hasWorked = true;
      responses.add(Optional.of(response));
    }

    @Override
    public void ended(Optional<Fault> why) {
      hasWorked |= isOpen && System.nanoTime() - openedAt >= WORKING_AFTER.toNanos();
      fault = why;
      responses.add(Optional.empty());
    }
  }

  private final class Reader<Q extends Message> implements Iterator<R> {
    private final Gateways gateways;
    private final MethodDescriptor<Q, R> method;
    private final Settings settings;
    private final Cursor cursor;
    private Q request;
    private Retries retries;
    private Attempt attempt;
    private volatile Exchange<Q, R> exchange;
    private R next;
    private boolean hasBegun;
    private boolean isComplete;
    private PaycoreException failure;

    Reader(Gateways gateways, MethodDescriptor<Q, R> method, Q request, Settings settings) {
      this.gateways = gateways;
      this.method = method;
      this.request = request;
      this.settings = settings;
      cursor = CURSORS.get(method.getBareMethodName());
    }

    @Override
    public boolean hasNext() {
      try {
        while (next == null && !isClosed && !isComplete && failure == null) {
          advance();
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        cancel("the thread was interrupted");
        failure = Fault.unsent("the thread was interrupted", e).toException(null);
      }
      if (failure != null) {
        throw failure;
      }
      return next != null;
    }

    @Override
    public R next() {
      if (!hasNext()) {
        throw new NoSuchElementException("the stream has ended");
      }
      R response = next;
      next = null;
      return response;
    }

    void cancel(String why) {
      Exchange<Q, R> current = exchange;
      if (current != null) {
        current.cancel(why);
      }
    }

    private void advance() throws InterruptedException {
      Optional<R> response = attempt == null ? open() : attempt.responses.take();
      if (response.isEmpty()) {
        Attempt ended = attempt;
        attempt = null;
        recover(ended);
        return;
      }
      next = response.get();
      if (cursor != null) {
        request = Fields.with(request, cursor.requestField(), Fields.text(next, cursor.responseField()));
      }
      hasBegun = true;
      exchange.requestNext();
    }

    private Optional<R> open() throws InterruptedException {
      if (retries == null) {
        retries = new Retries(gateways, settings.timeout());
      }
      attempt = new Attempt();
      Exchange<Q, R> fresh = new Exchange<>(retries.begin(), method, CallOptions.DEFAULT, attempt);
      fresh.start(request, settings.headers(), Additions.of(request, settings.headers()));
      exchange = fresh;
      if (isClosed) {
        cancel("the stream is closed");
      }
      // Only the opening has a deadline, because a stream may be quiet for any time.
      Optional<R> first = attempt.responses.poll(retries.attemptDeadline() - System.nanoTime(), TimeUnit.NANOSECONDS);
      if (first == null && !attempt.isOpen) {
        cancel("the stream was not opened in time");
      }
      return first == null ? attempt.responses.take() : first;
    }

    private void recover(Attempt ended) throws InterruptedException {
      if (isClosed || ended.fault.isEmpty() && cursor == null) {
        isComplete = true;
        return;
      }
      if (gateways.admission().isClosed()) {
        failure = Fault.CLOSED.toException(null);
        return;
      }
      // The timeout bounds an outage, and not the life of a stream that can be resumed.
      if (ended.hasWorked && cursor != null) {
        retries.restart();
      }
      Fault fault = ended.fault.orElseGet(() -> Fault.unsent("the gateway ended the stream", null)).withoutDoubt();
      Optional<Duration> pause = retries.pauseAfter(fault);
      if (pause.isEmpty() || hasBegun && cursor == null) {
        failure = fault.toException(null);
      } else {
        TimeUnit.NANOSECONDS.sleep(pause.get().toNanos());
      }
    }
  }
}
