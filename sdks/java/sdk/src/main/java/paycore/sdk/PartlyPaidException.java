package paycore.sdk;

import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/** Some legs of a multi-leg transfer came back. <b>The others stay paid</b>, so resend only the returned legs, with a new key. */
public final class PartlyPaidException extends RejectedException {
  static final String RETURNED_LEGS = "returned_legs";

  private static final long serialVersionUID = 1L;

  PartlyPaidException(Fault fault, String idempotencyKey) {
    super(fault, idempotencyKey);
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
