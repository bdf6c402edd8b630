package paycore.sdk;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import paycore.v1.PaymentsOuterClass.Outcome;

/** The request may have been applied. Send it again with the same {@link #idempotencyKey() key} to learn its outcome. */
public final class OutcomeUnknownException extends PaycoreException {
  private static final long serialVersionUID = 1L;

  private final ArrayList<Outcome> outcomes;

  OutcomeUnknownException(Fault fault, String idempotencyKey, List<Outcome> outcomes) {
    super(fault, idempotencyKey);
    this.outcomes = new ArrayList<>(outcomes);
  }

  /** For a batch or a payroll, each item's latest outcome, if any attempt was answered. */
  public List<Outcome> outcomes() {
    return Collections.unmodifiableList(outcomes);
  }
}
