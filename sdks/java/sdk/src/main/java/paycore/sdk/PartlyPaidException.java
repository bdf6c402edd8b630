package paycore.sdk;

import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/** Some legs of a multi-leg transfer came back. <b>The others stay paid</b>, so resend only the returned legs, with a new key. */
public final class PartlyPaidException extends PaycoreException {
  private static final String RETURNED_LEGS = "returned_legs";
  private static final String PAID_LEGS = "paid_legs";
  private static final long serialVersionUID = 1L;

  PartlyPaidException(Fault fault, String idempotencyKey) {
    super(fault, idempotencyKey);
  }

  /** An older gateway calls a partly paid transfer {@code RETURNED}. {@code hasLegs} is true if the request is known to have several. */
  static boolean describes(Fault fault, boolean hasLegs) {
    String paid = fault.metadata().get(PAID_LEGS);
    boolean mayHavePaid = paid == null ? hasLegs || fault.metadata().containsKey(RETURNED_LEGS) : !paid.isEmpty();
    return fault.code().equals("PARTLY_PAID") || fault.code().equals("RETURNED") && mayHavePaid;
  }

  /** Whether this is the stored outcome of an earlier request with the same key. */
  public boolean isReplayed() {
    return metadata().containsKey(Fault.REPLAYED);
  }

  /** The indexes of the returned legs in the request, from 0. */
  public List<Integer> returnedLegs() {
    if (!metadata().containsKey(RETURNED_LEGS)) {
      long mask = Long.parseUnsignedLong(metadata().getOrDefault("legs", "0"));
      return IntStream.range(0, Long.SIZE).filter(leg -> (mask >>> leg & 1) == 1).boxed().toList();
    }
    return Arrays.stream(metadata().get(RETURNED_LEGS).split(",")).filter(leg -> !leg.isEmpty()).map(Integer::valueOf).toList();
  }
}
