package paycore.sdk;

import java.time.Duration;

/**
 * This call applied nothing, and the client has stopped retrying. Send the request later, with the same key.
 *
 * <p>The client's own codes are {@code NOT_CONNECTED}, {@code CLIENT_BUSY} and {@code CLIENT_CLOSED}.
 */
public final class UnavailableException extends PaycoreException {
  private static final long serialVersionUID = 1L;

  private final Duration retryAfter;

  UnavailableException(Fault fault, String idempotencyKey) {
    super(fault, idempotencyKey);
    retryAfter = fault.retryAfter();
  }

  /** The wait that the gateway has asked for, or zero. */
  public Duration retryAfter() {
    return retryAfter;
  }
}
