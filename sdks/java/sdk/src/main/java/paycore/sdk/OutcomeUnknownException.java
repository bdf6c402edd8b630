package paycore.sdk;

/** The request may have been applied. Send it again with the same {@link #idempotencyKey() key} to learn its outcome. */
public final class OutcomeUnknownException extends PaycoreException {
  private static final long serialVersionUID = 1L;

  OutcomeUnknownException(Fault fault, String idempotencyKey) {
    super(fault, idempotencyKey);
  }
}
