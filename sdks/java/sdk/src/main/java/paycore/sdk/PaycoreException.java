package paycore.sdk;

import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** Why a call did not succeed. The subclass tells whether the request may have been applied. */
public abstract sealed class PaycoreException extends RuntimeException
    permits RejectedException, KeyInUseException, PartlyPaidException, RefusedException, UnavailableException, OutcomeUnknownException {
  private static final long serialVersionUID = 1L;

  private final String code;
  private final HashMap<String, String> metadata;
  private final String idempotencyKey;

  PaycoreException(Fault fault, String idempotencyKey) {
    super(fault.code() + ": " + fault.message(), fault.cause());
    this.code = fault.code();
    this.metadata = new HashMap<>(fault.metadata());
    this.idempotencyKey = idempotencyKey;
  }

  /** The error code, such as {@code INSUFFICIENT}. Later releases add codes. */
  public String code() {
    return code;
  }

  /** Machine-readable details. Amounts are in minor units. */
  public Map<String, String> metadata() {
    return Collections.unmodifiableMap(metadata);
  }

  /** The key that the request carried, including one that the client made. */
  public Optional<String> idempotencyKey() {
    return Optional.ofNullable(idempotencyKey);
  }
}
