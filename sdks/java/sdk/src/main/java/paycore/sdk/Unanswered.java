package paycore.sdk;

import com.google.protobuf.Message;
import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.Set;
import paycore.v1.ChargesOuterClass.RefundChargeRequest;
import paycore.v1.PaymentsOuterClass.OpenAccountRequest;

/**
 * Keeps a payment from being made again under a new key while its outcome is unknown.
 *
 * <p>Nobody can tell a second call from a retry, so the client does not guess. It remembers each payment under an invented key that
 * ended without a final answer, and refuses an identical one that has no key.
 */
final class Unanswered {
  static final String EARLIER_KEY = "earlier_key";

  /** Beyond it, the oldest is forgotten. */
  private static final int PAYMENTS_MAX = 65_536;
  private static final Set<String> PAYING_METHODS = Set.copyOf(Tables.rows("paying_methods.txt"));

  /** The requests have no key. */
  private final SequencedMap<String, Message> requests = new LinkedHashMap<>();
  private final Map<Message, SequencedSet<String>> keys = new HashMap<>();
  private volatile boolean hasAny;

  /** A request that moves money again under each new key, as its caller gave it. */
  record Payment(Message request, String key) {
    /** Null for any other request. */
    static Payment of(MethodDescriptor<?, ?> method, Message request, String key) {
      boolean isPaying = switch (request) {
        case OpenAccountRequest open -> open.hasOpeningBalance();
        case RefundChargeRequest refund -> refund.getOutRefundNo().isEmpty();
        default -> PAYING_METHODS.contains(method.getBareMethodName());
      };
      return isPaying ? new Payment(request, key) : null;
    }

    boolean isKeyInvented() {
      return Fields.text(request, Repetition.KEY_FIELD).isEmpty();
    }
  }

  /** The refusal of a payment that may repeat a remembered one. Each method takes null for no payment. */
  Optional<Fault> check(Payment payment) {
    if (!hasAny || payment == null) {
      return Optional.empty();
    }
    synchronized (this) {
      return Optional.ofNullable(keys.get(payment.request())).map(SequencedSet::getFirst).map(Unanswered::refusal);
    }
  }

  synchronized void remember(Payment payment) {
    if (payment == null || !payment.isKeyInvented()) {
      return;
    }
    requests.put(payment.key(), payment.request());
    keys.computeIfAbsent(payment.request(), _ -> new LinkedHashSet<>()).add(payment.key());
    hasAny = true;
    if (requests.size() > PAYMENTS_MAX) {
      remove(requests.firstEntry().getKey());
    }
  }

  void settle(Payment payment) {
    if (!hasAny || payment == null) {
      return;
    }
    synchronized (this) {
      Message remembered = requests.get(payment.key());
      if (remembered != null && remembered.equals(Fields.with(payment.request(), Repetition.KEY_FIELD, ""))) {
        remove(payment.key());
      }
    }
  }

  private void remove(String key) {
    keys.computeIfPresent(requests.remove(key), (_, identical) -> identical.remove(key) && identical.isEmpty() ? null : identical);
    hasAny = !requests.isEmpty();
  }

  private static Fault refusal(String key) {
    String message = "not sent, because an identical payment with the key " + key + " has an unknown outcome; "
        + "set idempotency_key to that to resume it, or to a new key to pay again";
    return new Fault(Fault.Kind.REFUSED, "MISSING_KEY", message, Map.of(EARLIER_KEY, key), List.of(), Duration.ZERO, null);
  }
}
