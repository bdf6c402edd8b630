package paycore.sdk;

import com.google.protobuf.Message;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import paycore.v1.PaymentsOuterClass.Outcome;

/** Gathers the outcomes of a batch or a payroll over its attempts. The open items are those that failed and may be retried. */
final class Batch {
  private static final String REQUESTS = "requests";
  private static final String OUTCOMES = "outcomes";

  private final Message request;
  private final List<Outcome> outcomes = new ArrayList<>();
  private List<Integer> open = List.of();
  /** Whether the last attempt had only the open items. A payroll is resent whole, because its rows must add up. */
  private boolean isPart;
  private boolean wasLost;

  Batch(Message request) {
    this.request = request;
  }

  /** Each item's latest. */
  synchronized List<Outcome> outcomes() {
    return List.copyOf(outcomes);
  }

  /** The open items may have been applied, whatever their next attempt says. */
  synchronized void loseAnswer() {
    wasLost = true;
  }

  /** Takes an attempt's response. Returns the fault of the first item that stays open, if any. */
  synchronized Optional<Fault> take(Message response) {
    List<Outcome> answered = ((List<?>) Fields.get(response, OUTCOMES)).stream().map(Outcome.class::cast).toList();
    if (outcomes.isEmpty()) {
      outcomes.addAll(answered);
      open = IntStream.range(0, answered.size()).boxed().toList();
    }
    if (answered.size() != (isPart ? open.size() : outcomes.size())) {
      wasLost = true;
      return Optional.of(Fault.unknown("the answer has the wrong number of outcomes", null));
    }
    for (int sent = 0; sent < open.size(); sent++) {
      int place = open.get(sent);
      Outcome outcome = answered.get(isPart ? sent : place);
      if (outcome.hasFailed() && (wasLost || outcomes.get(place).getFailed().getOutcomeUnknown())) {
        outcome = outcome.toBuilder().setFailed(outcome.getFailed().toBuilder().setOutcomeUnknown(true)).build();
      }
      outcomes.set(place, outcome);
    }
    open = open.stream().filter(place -> outcomes.get(place).getFailed().getRetryable()).toList();
    return open.stream().findFirst().map(outcomes::get).map(Fault::ofOutcome);
  }

  /** The request of the next attempt. */
  synchronized Message rest() {
    isPart = Fields.exists(request, REQUESTS);
    if (!isPart) {
      return request;
    }
    List<?> all = (List<?>) Fields.get(request, REQUESTS);
    return Fields.with(request, REQUESTS, open.stream().map(all::get).toList());
  }

  /** The last response, with the outcomes of all items. */
  <R extends Message> R whole(R response) {
    return Fields.with(response, OUTCOMES, outcomes());
  }
}
