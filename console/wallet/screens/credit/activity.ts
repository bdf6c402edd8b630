import { idOf } from '../../../src/api/http';
import { t } from '../../../src/state/preferences.svelte';
import type { CreditActivity } from '../../api/resources';
import { word } from '../../text/words';

export function activityTitle({ name, kind }: CreditActivity): string {
  if (kind !== 'repayment') return word(kind);
  return idOf(name).startsWith('autopay-') ? t('Repayment by autopay', '自动还款') : word('credit_repayment');
}

/** Leaves out what a repayment gave back to the balance. */
export const activityAmount = ({ kind, amount, receipt }: CreditActivity) => ({
  ...amount, amount: amount.amount - (kind === 'repayment' ? (receipt?.excess.amount ?? 0n) : 0n),
});
