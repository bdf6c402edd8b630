// Where a charge's money went. The API has no index of postings by charge, so the legs follow from its totals and refunds.

import type { Charge, Leg, Refund } from '../../api/resources';
import { t } from '../../state/preferences.svelte';
import { sum } from '../../text/money';

export function chargeLegs({ name, payer_account, merchant_account, state, amount, refunded, shared, fee }: Charge, refunds: Refund[]): Leg[] {
  if (!payer_account) return [];
  const { currency } = amount;
  /** A negative amount is paid into the charge. */
  function payout(party: string, minor: bigint): Leg[] {
    if (minor < 0n) return [{ debit_account: party, credit_account: name, amount: { amount: -minor, currency } }];
    return minor ? [{ debit_account: name, credit_account: party, amount: { amount: minor, currency } }] : [];
  }
  // The list lacks the refunds of feature level 1, and can be newer than the charge.
  const listed = refunds.map((refund) => refund.amount);
  const returns = sum(listed, currency).amount === refunded.amount ? listed : [refunded];
  return [
    ...payout(payer_account, -amount.amount),
    ...returns.flatMap((refund) => payout(payer_account, refund.amount)),
    ...payout(t('Partners', '分账接收方'), shared.amount),
    ...payout(merchant_account, state === 'settled' ? amount.amount - refunded.amount - shared.amount - fee.amount : 0n),
    ...payout(t('Fees', '手续费'), fee.amount),
  ];
}
