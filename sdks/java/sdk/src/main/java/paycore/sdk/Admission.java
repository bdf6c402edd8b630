package paycore.sdk;

import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** Bounds a client's calls in flight, and so every queue behind it. */
final class Admission {
  /** As many requests as a gateway reads from one session. */
  static final int CALLS_MAX = 32_768;

  /** A call counts once more for each so many bytes, which bounds the requests to 64 MiB. */
  private static final int BYTES_PER_CALL = 2 << 10;

  private final Semaphore room = new Semaphore(CALLS_MAX);
  private volatile boolean isClosed;

  /** Waits for room until the deadline. Returns why the call may not start, if so. Otherwise it must {@link #leave}. */
  Optional<Fault> enter(int bytes, long deadline) {
    if (isClosed) {
      return Optional.of(Fault.CLOSED);
    }
    try {
      if (!room.tryAcquire(weight(bytes)) && !room.tryAcquire(weight(bytes), deadline - System.nanoTime(), TimeUnit.NANOSECONDS)) {
        return busy("until the timeout", null);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return busy("when the thread was interrupted", e);
    }
    if (isClosed) {
      leave(bytes);
      return Optional.of(Fault.CLOSED);
    }
    return Optional.empty();
  }

  void leave(int bytes) {
    room.release(weight(bytes));
  }

  /** Turns new calls away, and waits for those in flight. Each ends within its timeout. */
  void close() {
    isClosed = true;
    room.acquireUninterruptibly(CALLS_MAX);
    room.release(CALLS_MAX);
  }

  boolean isClosed() {
    return isClosed;
  }

  private static int weight(int bytes) {
    return 1 + bytes / BYTES_PER_CALL;
  }

  private static Optional<Fault> busy(String when, Throwable cause) {
    return Optional.of(Fault.of(Fault.Kind.NOT_APPLIED, "CLIENT_BUSY", "the client had too many calls in flight " + when, cause));
  }
}
