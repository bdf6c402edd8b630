package paycore.sdk;

/** The ledger's final answer for this key, or a missing object in a read. */
public final class RejectedException extends PaycoreException {
  private static final long serialVersionUID = 1L;

  RejectedException(Fault fault, String idempotencyKey) {
    super(fault, idempotencyKey);
  }

  /** Whether this is the stored outcome of an earlier request with the same key. */
  public boolean isReplayed() {
    return metadata().containsKey(Fault.REPLAYED);
  }
}
