package paycore.sdk;

import com.google.protobuf.Message;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import paycore.v1.PaymentsOuterClass.Failed;
import paycore.v1.PaymentsOuterClass.Outcome;

/** Sends an operation until it has an outcome, or its timeout passes. One attempt is under way at a time. */
final class Call<R extends Message> implements Gateway.Reply<R> {
  /** The gateway's limit. */
  private static final int MESSAGE_BYTES_MAX = 4 << 20;

  private final Gateways gateways;
  private final Operation<R> operation;
  private final BiConsumer<Future<?>, Runnable> completer;
  private final Retries retries;
  private final int bytes;
  private final CompletableFuture<R> result = new CompletableFuture<>();
  private final AtomicBoolean isFinished = new AtomicBoolean();
  private volatile boolean mayBeApplied;

  private Call(Gateways gateways, Operation<R> operation, Duration timeout, BiConsumer<Future<?>, Runnable> completer) {
    this.gateways = gateways;
    this.operation = operation;
    this.completer = completer;
    retries = new Retries(gateways, timeout);
    bytes = operation.single().request().getSerializedSize();
  }

  /** Waits for room among the calls in flight, and starts one. {@code completer} completes the future. */
  static <R extends Message> CompletableFuture<R> start(
      Gateways gateways, Operation<R> operation, Duration timeout, BiConsumer<Future<?>, Runnable> completer) {
    Call<R> call = new Call<>(gateways, operation, timeout, completer);
    Optional<Fault> refusal = call.bytes > MESSAGE_BYTES_MAX
        ? Optional.of(Fault.of(Fault.Kind.REFUSED, "BODY_TOO_LARGE", "the request has " + call.bytes + " bytes; send at most 4 MiB", null))
        : operation.hasBrokenKey()
        ? Optional.of(Fault.of(Fault.Kind.REFUSED, "INVALID_FIELD", "idempotency_key has a lone surrogate; use whole characters", null))
        : gateways.admission().enter(call.bytes, call.retries.deadline());
    refusal.ifPresentOrElse(fault -> call.result.completeExceptionally(fault.toException(operation.key())), call::attempt);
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
    R answer = mayBeApplied && operation.repetition() == Repetition.BATCH ? doubtFailures(response) : response;
    finish(() -> result.complete(answer));
  }

  @Override
  public void fail(Fault fault) {
    mayBeApplied |= fault.kind() == Fault.Kind.UNKNOWN;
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
    boolean isPartlyPaid = fault.kind() == Fault.Kind.REJECTED && fault.code().equals("RETURNED") && operation.hasLegs();
    finish(() -> result.completeExceptionally(
        isPartlyPaid ? new PartlyPaidException(fault, operation.key()) : fault.toException(operation.key())));
  }

  private void finish(Runnable completion) {
    if (isFinished.compareAndSet(false, true)) {
      // In this order, because closing stops the completer once every call has left.
      completer.accept(result, completion);
      gateways.admission().leave(bytes);
    }
  }

  /** An item that failed in a resent batch may have been applied by the first. */
  private static <R extends Message> R doubtFailures(R response) {
    List<Outcome> outcomes = ((List<?>) Fields.get(response, "outcomes")).stream().map(Outcome.class::cast).map(outcome -> {
      if (!outcome.hasFailed()) {
        return outcome;
      }
      String message = Fault.ofOutcome(outcome).afterUnknown().message();
      Failed.Builder unknown = Failed.newBuilder().setCode(Fault.OUTCOME_UNKNOWN).setMessage(message);
      return Outcome.newBuilder().setFailed(unknown.setOutcomeUnknown(true).setRetryable(true)).build();
    }).toList();
    return Fields.with(response, "outcomes", outcomes);
  }
}
