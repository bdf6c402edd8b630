package paycore.sdk;

import com.google.protobuf.Message;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;

/** Sends an operation until it has an outcome, or its timeout passes. One attempt is under way at a time. */
final class Call<R extends Message> implements Gateway.Reply<R> {
  /** The gateway's limit. */
  private static final int MESSAGE_BYTES_MAX = 4 << 20;

  private final Gateways gateways;
  private final BiConsumer<Future<?>, Runnable> completer;
  private final Retries retries;
  private final int bytes;
  private final Answer<R> result;
  /** Null for any other operation. */
  private final Batch batch;
  private final AtomicBoolean isFinished = new AtomicBoolean();
  private volatile Operation<R> operation;
  private volatile boolean mayBeApplied;

  private Call(Gateways gateways, Operation<R> operation, Duration timeout, BiConsumer<Future<?>, Runnable> completer) {
    this.gateways = gateways;
    this.operation = operation;
    this.completer = completer;
    retries = new Retries(gateways, timeout);
    bytes = operation.single().request().getSerializedSize();
    result = new Answer<>(gateways.unanswered(), operation.payment());
    batch = operation.repetition() == Repetition.BATCH ? new Batch(operation.single().request()) : null;
  }

  /** Waits for room among the calls in flight, and starts one. {@code completer} completes the future. */
  static <R extends Message> CompletableFuture<R> start(
      Gateways gateways, Operation<R> operation, Duration timeout, BiConsumer<Future<?>, Runnable> completer) {
    Call<R> call = new Call<>(gateways, operation, timeout, completer);
    Optional<Fault> repetition = gateways.unanswered().check(operation.payment());
    if (repetition.isPresent()) {
      return CompletableFuture.failedFuture(repetition.get().toException(null));
    }
    Optional<Fault> refusal = call.bytes > MESSAGE_BYTES_MAX
        ? Optional.of(Fault.of(Fault.Kind.REFUSED, "BODY_TOO_LARGE", "the request has " + call.bytes + " bytes; send at most 4 MiB", null))
        : operation.hasBrokenKey()
        ? Optional.of(Fault.of(Fault.Kind.REFUSED, "INVALID_FIELD", "idempotency_key has a lone surrogate; use whole characters", null))
        : gateways.admission().enter(call.bytes, call.retries.deadline());
    refusal.ifPresentOrElse(fault -> call.result.fail(fault.toException(operation.key())), call::attempt);
    return call.result;
  }

  private void attempt() {
    if (result.isDone()) {
      // The caller has cancelled the future.
      finish(() -> { });
      return;
    }
    try {
      long deadline = operation.repetition() == Repetition.ONCE ? retries.deadline() : retries.attemptDeadline();
      retries.begin().send(operation, deadline, this);
    } catch (RuntimeException e) {
      giveUp(Fault.unknown("the client failed: " + e, e));
    }
  }

  @Override
  public void succeed(R response) {
    Optional<Fault> open = batch == null ? Optional.empty() : batch.take(response);
    if (open.isEmpty()) {
      R answer = batch == null ? response : batch.whole(response);
      finish(() -> result.succeed(answer));
      return;
    }
    // The other items may have been applied.
    mayBeApplied = true;
    operation = operation.with(batch.rest());
    retry(open.get());
  }

  @Override
  public void fail(Fault fault) {
    if (fault.kind() == Fault.Kind.UNKNOWN) {
      mayBeApplied = true;
      if (batch != null) {
        batch.loseAnswer();
      }
    }
    retry(fault);
  }

  private void retry(Fault fault) {
    Optional<Duration> pause = retries.pauseAfter(fault);
    if (pause.isEmpty() || mayBeApplied && operation.repetition() == Repetition.ONCE) {
      giveUp(fault);
    } else {
      gateways.timer().after(pause.get(), this::attempt);
    }
  }

  private void giveUp(Fault last) {
    // The rejection of a whole batch is not the outcome of its items.
    boolean isOutcome = last.kind() == Fault.Kind.REJECTED && operation.repetition() != Repetition.BATCH;
    Fault fault = operation.repetition() == Repetition.READ ? last.withoutDoubt() : mayBeApplied && !isOutcome ? last.afterUnknown() : last;
    PaycoreException error = exception(fault);
    finish(() -> result.fail(error));
  }

  private PaycoreException exception(Fault fault) {
    if (fault.kind() == Fault.Kind.REJECTED && PartlyPaidException.describes(fault, operation.hasLegs())) {
      return new PartlyPaidException(fault, operation.key());
    }
    if (fault.kind() == Fault.Kind.UNKNOWN && batch != null) {
      return new OutcomeUnknownException(fault, null, batch.outcomes());
    }
    return fault.toException(operation.key());
  }

  private void finish(Runnable completion) {
    if (isFinished.compareAndSet(false, true)) {
      // In this order, because closing stops the completer once every call has left.
      completer.accept(result, completion);
      gateways.admission().leave(bytes);
    }
  }
}
