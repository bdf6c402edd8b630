package paycore.sdk;

import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicReference;
import paycore.v1.PaymentsOuterClass.Outcome;
import paycore.v1.Resources.Posted;

/** One attempt on its way through a {@link Session}. Its state only moves forward, so an item that has timed out unsent is never sent. */
final class FrameItem {
  /** How long after its deadline an item is given up. The gateway's own verdict should come first. */
  static final Duration GRACE = Duration.ofMillis(250);

  private enum State { WAITING, SENT, ENDED }

  private final Operation.Framed framed;
  private final long deadline;
  private final Gateway.Reply<Posted> reply;
  private final Runnable singly;
  private final AtomicReference<State> state = new AtomicReference<>(State.WAITING);
  private volatile Future<?> expiry;

  @SuppressWarnings("unchecked") // Only methods that answer with Posted are framed.
  FrameItem(Operation.Framed framed, long deadline, Gateway.Reply<?> reply, Runnable singly) {
    this.framed = framed;
    this.deadline = deadline;
    this.reply = (Gateway.Reply<Posted>) reply;
    this.singly = singly;
  }

  Operation.Framed framed() {
    return framed;
  }

  Duration timeLeft() {
    return Duration.ofNanos(deadline - System.nanoTime());
  }

  void startClock(Gateway gateway) {
    expiry = gateway.timer().after(timeLeft().plus(GRACE), () -> lose(gateway.name() + " did not answer in time", null));
  }

  /** Returns whether the item may go into a frame. */
  boolean markSent() {
    return state.compareAndSet(State.WAITING, State.SENT);
  }

  void answer(Outcome outcome) {
    if (end() == State.ENDED) {
      return;
    }
    if (outcome.hasPosted()) {
      reply.succeed(outcome.getPosted());
    } else {
      reply.fail(Fault.ofOutcome(outcome));
    }
  }

  /** Ends an item that will get no answer. */
  void lose(String why, Throwable cause) {
    State before = end();
    if (before != State.ENDED) {
      reply.fail(before == State.SENT ? Fault.unknown(why, cause) : Fault.unsent(why, cause));
    }
  }

  /** Ends an item that is in no frame. */
  void fail(Fault fault) {
    if (end() == State.WAITING) {
      reply.fail(fault);
    }
  }

  /** Sends an item that is in no frame as a call of its own. */
  void divert() {
    if (end() == State.WAITING) {
      singly.run();
    }
  }

  private State end() {
    State before = state.getAndSet(State.ENDED);
    Future<?> clock = expiry;
    if (clock != null) {
      clock.cancel(false);
    }
    return before;
  }
}
