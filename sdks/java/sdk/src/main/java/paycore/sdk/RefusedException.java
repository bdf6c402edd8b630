package paycore.sdk;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import paycore.v1.PaymentsOuterClass.FieldViolation;

/**
 * The request is invalid, not permitted, or too new for the gateways. This call applied nothing.
 *
 * <p>{@code OUTCOME_NOT_FOUND} does not permit a payment under a new key: a request in flight may still post.
 */
public final class RefusedException extends PaycoreException {
  private static final long serialVersionUID = 1L;

  private final ArrayList<FieldViolation> violations;

  RefusedException(Fault fault, String idempotencyKey) {
    super(fault, idempotencyKey);
    violations = new ArrayList<>(fault.violations());
  }

  /** The key of an identical payment whose outcome is unknown, if this one was refused for that. */
  public Optional<String> earlierKey() {
    return Optional.ofNullable(metadata().get(Unanswered.EARLIER_KEY));
  }

  /** The invalid fields, if any. */
  public List<FieldViolation> violations() {
    return Collections.unmodifiableList(violations);
  }
}
