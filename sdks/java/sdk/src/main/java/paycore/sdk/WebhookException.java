package paycore.sdk;

/** A request is not a webhook of this endpoint. Answer it with 400, and do not act on it. */
public final class WebhookException extends Exception {
  private static final long serialVersionUID = 1L;

  WebhookException(String message, Throwable cause) {
    super(message, cause);
  }
}
