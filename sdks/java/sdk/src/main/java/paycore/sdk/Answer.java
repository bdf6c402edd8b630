package paycore.sdk;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** The future of a call. It tells {@link Unanswered} when its caller gives up, before the caller can make the next call. */
final class Answer<R> extends CompletableFuture<R> {
  private final Unanswered unanswered;
  private final Unanswered.Payment payment;

  Answer(Unanswered unanswered, Unanswered.Payment payment) {
    this.unanswered = unanswered;
    this.payment = payment;
  }

  /** Only a call with the caller's key settles a payment here: after a timed {@code get}, nobody may be looking. */
  void succeed(R response) {
    settleIfResumed();
    super.complete(response);
  }

  void fail(PaycoreException error) {
    if (error instanceof OutcomeUnknownException) {
      giveUp();
    } else if (isFinal(error)) {
      settleIfResumed();
    }
    super.completeExceptionally(error);
  }

  @Override
  public boolean cancel(boolean mayInterrupt) {
    giveUp();
    return super.cancel(mayInterrupt);
  }

  @Override
  public boolean complete(R fallback) {
    giveUp();
    return super.complete(fallback);
  }

  @Override
  public boolean completeExceptionally(Throwable error) {
    giveUp();
    return super.completeExceptionally(error);
  }

  @Override
  public R get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
    try {
      R response = super.get(timeout, unit);
      unanswered.settle(payment);
      return response;
    } catch (InterruptedException | TimeoutException e) {
      unanswered.remember(payment);
      throw e;
    } catch (ExecutionException e) {
      if (isFinal(e.getCause())) {
        unanswered.settle(payment);
      }
      throw e;
    }
  }

  private void giveUp() {
    if (payment != null && !isDone()) {
      unanswered.remember(payment);
    }
  }

  private void settleIfResumed() {
    if (payment != null && !payment.isKeyInvented()) {
      unanswered.settle(payment);
    }
  }

  private static boolean isFinal(Throwable error) {
    return error instanceof RejectedException || error instanceof KeyInUseException || error instanceof PartlyPaidException;
  }
}
