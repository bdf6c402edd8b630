package paycore.sdk;

import com.google.protobuf.Descriptors.Descriptor;
import io.grpc.MethodDescriptor;
import java.util.List;
import java.util.Set;

/** What makes a method safe to send again. */
enum Repetition {
  /** It changes nothing. */
  READ,
  /** Its idempotency key, which the client makes if the request has none. */
  KEYED,
  /** An id in the request, or the nature of the change. */
  IDEMPOTENT,
  /** The key of each item. */
  BATCH,
  /** Nothing, so it is not resent once it may have been applied. A new method without a key is this until it is listed here. */
  ONCE;

  static final String KEY_FIELD = "idempotency_key";

  private static final List<String> READ_VERBS = List.of("Get", "List", "BatchList", "Find", "Export", "Lookup");
  private static final Set<String> OTHER_READS = Set.of("Audit", "CheckPayroll", "CheckTransaction", "CreatePaymentCode", "DivideFeed");
  private static final Set<String> BATCHES = Set.of("SubmitBatch", "SubmitPayroll", "SubmitCreditBatch", "BatchOpenScores");
  private static final Set<String> IDEMPOTENT_WRITES =
      Set.of("SendSigned", "CreateBookmark", "ImportLoan", "MoveLeader", "DrainNode", "UndrainNode");

  static Repetition of(MethodDescriptor<?, ?> method, Descriptor request) {
    String name = method.getBareMethodName();
    if (OTHER_READS.contains(name) || READ_VERBS.stream().anyMatch(name::startsWith)) {
      return READ;
    }
    if (request.findFieldByName(KEY_FIELD) != null) {
      return KEYED;
    }
    if (BATCHES.contains(name)) {
      return BATCH;
    }
    return IDEMPOTENT_WRITES.contains(name) ? IDEMPOTENT : ONCE;
  }
}
