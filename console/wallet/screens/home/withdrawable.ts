import type { Money } from '../../api/resources';
import { cardFee } from '../../pay/facts';

/** The largest withdrawal that a balance covers with its fee. Only the API knows the fee's rate and rounding. */
export async function withdrawable(balance: Money): Promise<Money> {
  const lessFeeOf = async (amount: bigint) => balance.amount - (await cardFee('withdrawal', { ...balance, amount })).fee.amount;
  // A fee never falls as the amount grows, so these bounds hold. They are a few minor units apart.
  let low = await lessFeeOf(balance.amount);
  if (low <= 0n) return { ...balance, amount: 0n };
  let high = await lessFeeOf(low);
  while (low < high) {
    const middle = (low + high + 1n) / 2n;
    if (middle <= (await lessFeeOf(middle))) low = middle;
    else high = middle - 1n;
  }
  return { ...balance, amount: low };
}
