package paycore.sdk;

import com.google.protobuf.Any;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.rpc.BadRequest;
import com.google.rpc.ErrorInfo;
import com.google.rpc.RetryInfo;
import io.grpc.Metadata;
import io.grpc.Status;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import paycore.v1.PaymentsOuterClass.Failed;
import paycore.v1.PaymentsOuterClass.FieldViolation;
import paycore.v1.PaymentsOuterClass.Outcome;

/** Why one attempt did not succeed. Only a call's last fault becomes an exception. */
record Fault(
    Kind kind,
    String code,
    String message,
    Map<String, String> metadata,
    List<FieldViolation> violations,
    Duration retryAfter,
    Throwable cause) {

  enum Kind { REJECTED, REFUSED, NOT_APPLIED, UNKNOWN }

  static final String REPLAYED = "replayed";
  static final String OUTCOME_UNKNOWN = "OUTCOME_UNKNOWN";
  static final String NOT_CONNECTED = "NOT_CONNECTED";
  static final Fault CLOSED = of(Kind.NOT_APPLIED, "CLIENT_CLOSED", "the client is closed", null);

  private static final String GATEWAY_TOO_OLD = "GATEWAY_TOO_OLD";
  private static final Metadata.Key<byte[]> DETAILS = Metadata.Key.of("grpc-status-details-bin", Metadata.BINARY_BYTE_MARSHALLER);

  static Fault of(Kind kind, String code, String message, Throwable cause) {
    return new Fault(kind, code, message, Map.of(), List.of(), Duration.ZERO, cause);
  }

  static Fault unknown(String message, Throwable cause) {
    return of(Kind.UNKNOWN, OUTCOME_UNKNOWN, message, cause);
  }

  static Fault unsent(String message, Throwable cause) {
    return of(Kind.NOT_APPLIED, NOT_CONNECTED, message, cause);
  }

  static Fault tooOld(String message) {
    return of(Kind.REFUSED, GATEWAY_TOO_OLD, message, null);
  }

  /** A status without a known code comes from a proxy, the network or a later release, so it proves nothing about a sent request. */
  static Fault ofStatus(String gateway, Status status, Metadata trailers, boolean wasSent) {
    Optional<Fault> coded = coded(status, trailers);
    if (coded.isPresent()) {
      return coded.get();
    }
    String description = status.getDescription() == null ? "" : status.getDescription();
    // Only a gateway's router gives this code without a message.
    if (status.getCode() == Status.Code.UNIMPLEMENTED && description.isEmpty()) {
      return tooOld(gateway + " does not serve this method; upgrade it");
    }
    Throwable cause = status.getCause();
    // Only the innermost cause names a problem of TLS.
    String root = chain(cause).reduce((outer, inner) -> inner).map(inner -> " (" + inner.getMessage() + ")").orElse("");
    String message = gateway + ": " + status.getCode() + " " + description.lines().findFirst().orElse("") + root;
    return wasSent ? unknown(message, cause) : unsent(message, cause);
  }

  /** The fault of an outcome that is not {@code posted}. */
  static Fault ofOutcome(Outcome outcome) {
    var rejected = switch (outcome.getResultCase()) {
      case REJECTED -> outcome.getRejected();
      case KEY_IN_USE -> outcome.getKeyInUse();
      case PARTLY_PAID -> outcome.getPartlyPaid();
      default -> null;
    };
    if (rejected != null) {
      Map<String, String> metadata = new HashMap<>(rejected.getMetadataMap());
      if (rejected.getReplayed()) {
        metadata.put(REPLAYED, "true");
      }
      return new Fault(Kind.REJECTED, rejected.getCode(), rejected.getMessage(), metadata, List.of(), Duration.ZERO, null);
    }
    if (!outcome.hasFailed()) {
      return unknown("the outcome is empty", null);
    }
    Failed failed = outcome.getFailed();
    if (failed.getOutcomeUnknown()) {
      return unknown(failed.getMessage(), null);
    }
    Kind kind = failed.getRetryable() ? Kind.NOT_APPLIED : Kind.REFUSED;
    Duration retryAfter = Catalogue.find(failed.getCode()).map(Catalogue.Entry::retryAfter).orElse(Duration.ZERO);
    return new Fault(kind, failed.getCode(), failed.getMessage(), Map.of(), failed.getFieldViolationsList(), retryAfter, null);
  }

  private static Optional<Fault> coded(Status status, Metadata trailers) {
    ErrorInfo info = ErrorInfo.getDefaultInstance();
    Duration retryAfter = Duration.ZERO;
    List<FieldViolation> violations = new ArrayList<>();
    try {
      byte[] details = trailers.get(DETAILS);
      for (Any detail : details == null ? List.<Any>of() : com.google.rpc.Status.parseFrom(details).getDetailsList()) {
        if (detail.is(ErrorInfo.class)) {
          info = detail.unpack(ErrorInfo.class);
        } else if (detail.is(RetryInfo.class)) {
          var delay = detail.unpack(RetryInfo.class).getRetryDelay();
          retryAfter = Duration.ofSeconds(delay.getSeconds(), delay.getNanos());
        } else if (detail.is(BadRequest.class)) {
          for (var wrong : detail.unpack(BadRequest.class).getFieldViolationsList()) {
            violations.add(FieldViolation.newBuilder().setField(wrong.getField()).setDescription(wrong.getDescription()).build());
          }
        }
      }
    } catch (InvalidProtocolBufferException | IllegalArgumentException | ArithmeticException unreadable) {
      return Optional.empty();
    }
    Optional<Catalogue.Entry> entry = info.getDomain().equals("paycore") ? Catalogue.find(info.getReason()) : Optional.empty();
    if (entry.isEmpty()) {
      return Optional.empty();
    }
    Kind kind = entry.get().kind();
    return Optional.of(new Fault(kind, info.getReason(), status.getDescription(), info.getMetadataMap(), violations, retryAfter, null));
  }

  boolean isRetryable() {
    return kind == Kind.NOT_APPLIED || kind == Kind.UNKNOWN;
  }

  /** Whether this gateway will always give the fault, although another may not. */
  boolean rulesOutGateway() {
    return code.equals(GATEWAY_TOO_OLD) || kind == Kind.NOT_APPLIED && chain(cause).anyMatch(CertificateException.class::isInstance);
  }

  private static Stream<Throwable> chain(Throwable cause) {
    return Stream.iterate(cause, each -> each != null, Throwable::getCause);
  }

  /** This fault of a retry, which says nothing about an earlier attempt. */
  Fault afterUnknown() {
    return kind == Kind.UNKNOWN ? this : unknown("an attempt may have been applied, and a later one got " + code + ": " + message, cause);
  }

  /** This fault of a request that changes nothing, and so has no outcome to doubt. */
  Fault withoutDoubt() {
    return kind == Kind.UNKNOWN ? unsent(message, cause) : this;
  }

  PaycoreException toException(String key) {
    return switch (kind) {
      case REJECTED -> rejection(key);
      case REFUSED -> new RefusedException(this, key);
      case NOT_APPLIED -> new UnavailableException(this, key);
      case UNKNOWN -> new OutcomeUnknownException(this, key, List.of());
    };
  }

  private PaycoreException rejection(String key) {
    if (KeyInUseException.describes(this)) {
      return new KeyInUseException(this, key);
    }
    return PartlyPaidException.describes(this, false) ? new PartlyPaidException(this, key) : new RejectedException(this, key);
  }
}
