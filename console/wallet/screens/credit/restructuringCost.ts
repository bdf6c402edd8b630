// The most that a requested restructuring can cost. The API quotes one only after the request, and its dates depend on the day of the grant.

import type { CreditLine, Money } from '../../api/resources';

const PPM = 1_000_000n;
/** No month is longer, and no product's bill is due later. */
const [MONTH_DAYS, DUE_DAYS] = [31n, 26n];

const roundedUp = (millionths: bigint) => (millionths + PPM - 1n) / PPM;

/** The listed fee for these periods, or else daily interest on equal parts. Disputed principal counts, since a rejection brings it back. */
export function highestCost({ principal, rates }: CreditLine, periods: number): Money {
  const listed = rates.instalment_fees.find((fee) => fee.periods === periods);
  if (listed) return { ...principal, amount: roundedUp(principal.amount * BigInt(listed.fee_ppm)) };
  const [daily, part] = [BigInt(rates.daily_interest_ppm), principal.amount / BigInt(periods)];
  // The ledger allows each period one minor unit of rounding.
  let amount = BigInt(periods) + roundedUp(principal.amount * DUE_DAYS * daily);
  for (let paid = 0n; paid < periods; paid++) amount += roundedUp((principal.amount - paid * part) * MONTH_DAYS * daily);
  return { ...principal, amount };
}
