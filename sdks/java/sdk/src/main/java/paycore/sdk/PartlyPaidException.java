package paycore.sdk;

import java.util.Arrays;
import java.util.List;

/** Some legs of a multi-leg transfer came back. <b>The others stay paid</b>, so resend only the returned legs, with a new key. */
public final class PartlyPaidException extends RejectedException {
  static final String RETURNED_LEGS = "returned_legs";

  private static final long serialVersionUID = 1L;

  PartlyPaidException(Fault fault, String idempotencyKey) {
    super(fault, idempotencyKey);
  }

  /** The indexes of the returned legs in the request, from 0. */
  public List<Integer> returnedLegs() {
    return Arrays.stream(metadata().get(RETURNED_LEGS).split(",")).filter(leg -> !leg.isEmpty()).map(Integer::valueOf).toList();
  }
}
