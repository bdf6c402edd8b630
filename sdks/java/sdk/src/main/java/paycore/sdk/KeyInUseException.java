package paycore.sdk;

/**
 * Another request has the key ({@code KEY_REUSED}) or may have had it ({@code KEY_TOO_OLD}), and <b>may have moved money</b>.
 *
 * <p>This is final for the request. Find out what the other one did before you pay with a new key.
 */
public final class KeyInUseException extends PaycoreException {
  private static final long serialVersionUID = 1L;

  KeyInUseException(Fault fault, String idempotencyKey) {
    super(fault, idempotencyKey);
  }

  static boolean describes(Fault fault) {
    return fault.code().equals("KEY_REUSED") || fault.code().equals("KEY_TOO_OLD");
  }

  /** Whether this is the stored outcome of an earlier request with the same key. */
  public boolean isReplayed() {
    return metadata().containsKey(Fault.REPLAYED);
  }
}
