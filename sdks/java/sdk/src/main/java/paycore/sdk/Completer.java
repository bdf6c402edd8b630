package paycore.sdk;

import java.time.Duration;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;

/** Completes futures, which runs the application's callbacks. Any may block, so a thread first summons another for those that wait. */
final class Completer {
  private static final Duration CALLBACKS_MAX = Duration.ofSeconds(10);
  private static final Duration WRITES_CHECK_EVERY = Duration.ofMillis(100);

  private final Queue<Runnable> waiting = new ConcurrentLinkedQueue<>();
  private final Set<Future<?>> futures = ConcurrentHashMap.newKeySet();
  /** The asynchronous writes whose callbacks have not returned yet. */
  private final Set<Future<?>> writes = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean isKeepingAlive = new AtomicBoolean();
  private final AtomicBoolean isSummoned = new AtomicBoolean();
  private final ThreadLocal<Boolean> isOwnThread = ThreadLocal.withInitial(() -> false);
  private final ExecutorService threads =
      new ThreadPoolExecutor(0, Admission.CALLS_MAX, 10, TimeUnit.SECONDS, new SynchronousQueue<>(), task -> {
        Thread thread = new Thread(task, "paycore-callback");
        thread.setDaemon(true);
        return thread;
      });

  void complete(Future<?> future, Runnable completion) {
    futures.add(future);
    waiting.add(() -> {
      completion.run();
      futures.remove(future);
      writes.remove(future);
    });
    summon();
  }

  /** Keeps the JVM alive until a write's callbacks have returned, so that the end of {@code main} drops no payment. */
  void keepAliveFor(Future<?> write) {
    writes.add(write);
    if (write.isDone()) {
      writes.remove(write);
    } else if (isKeepingAlive.compareAndSet(false, true)) {
      Thread.ofPlatform().name("paycore-writes").daemon(false).start(this::keepAlive);
    }
  }

  private void keepAlive() {
    do {
      while (!writes.isEmpty()) {
        LockSupport.parkNanos(WRITES_CHECK_EVERY.toNanos());
      }
      isKeepingAlive.set(false);
    } while (!writes.isEmpty() && isKeepingAlive.compareAndSet(false, true));
  }

  private void summon() {
    try {
      if (!waiting.isEmpty() && isSummoned.compareAndSet(false, true)) {
        threads.execute(this::drain);
      }
    } catch (RejectedExecutionException | OutOfMemoryError noThread) {
      // The next thread to return from a callback goes on.
      isSummoned.set(false);
    }
  }

  private void drain() {
    isOwnThread.set(true);
    isSummoned.set(false);
    for (Runnable next = waiting.poll(); next != null; next = waiting.poll()) {
      summon();
      next.run();
    }
  }

  void close() {
    // Joining a future could run its callbacks in this thread.
    while (!futures.stream().allMatch(Future::isDone)) {
      summon();
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
    }
    threads.shutdown();
    try {
      // A callback that closes the client would wait for itself.
      threads.awaitTermination(isOwnThread.get() ? 0 : CALLBACKS_MAX.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
