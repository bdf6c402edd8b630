package paycore.sdk;

import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;

/** The retry policy of one call: the gateway and deadline of each attempt, and the pauses. Times are by {@link System#nanoTime}. */
final class Retries {
  /** The least first and last pause. Each is drawn from up to twice that, so that clients do not retry in step. */
  private static final Duration PAUSE_FIRST = Duration.ofMillis(20);
  private static final Duration PAUSE_MAX = Duration.ofSeconds(1);

  /** An attempt gets this part of the timeout, so that a silent gateway leaves time for others. */
  private static final int ATTEMPTS_IN_TIMEOUT = 3;

  private final Gateways gateways;
  private final Duration timeout;
  private final Set<Gateway> ruledOut = new HashSet<>();
  private long deadline;
  private long pause;
  private Gateway gateway;

  Retries(Gateways gateways, Duration timeout) {
    this.gateways = gateways;
    this.timeout = timeout;
    restart();
  }

  /** Counts the timeout from now, and begins with the shortest pause. */
  void restart() {
    deadline = System.nanoTime() + timeout.toNanos();
    pause = PAUSE_FIRST.toNanos();
    ruledOut.clear();
  }

  long deadline() {
    return deadline;
  }

  long attemptDeadline() {
    long now = System.nanoTime();
    return now + Math.min(deadline - now, timeout.toNanos() / ATTEMPTS_IN_TIMEOUT);
  }

  Gateway begin() {
    gateway = gateways.choose(ruledOut);
    return gateway;
  }

  /** Leaves a gateway that is at fault. Returns the pause before the next attempt, if there should be one. */
  Optional<Duration> pauseAfter(Fault fault) {
    if (fault.rulesOutGateway()) {
      gateways.leave(gateway);
      ruledOut.add(gateway);
      return ruledOut.size() < gateways.size() ? within(Duration.ZERO) : Optional.empty();
    }
    if (!fault.isRetryable()) {
      return Optional.empty();
    }
    // A rate limit is the tenant's, and not the gateway's fault.
    if (!fault.code().equals("RATE_LIMITED")) {
      gateways.leave(gateway);
    }
    Duration drawn = Duration.ofNanos(ThreadLocalRandom.current().nextLong(pause, 2 * pause));
    pause = Math.min(2 * pause, PAUSE_MAX.toNanos());
    return within(drawn.compareTo(fault.retryAfter()) > 0 ? drawn : fault.retryAfter());
  }

  private Optional<Duration> within(Duration wait) {
    return wait.compareTo(Duration.ofNanos(deadline - System.nanoTime())) < 0 ? Optional.of(wait) : Optional.empty();
  }
}
