// A line's disputes, requests and lender's decisions. Each is also a notice.

import { t } from '../../../src/state/preferences.svelte';
import { money } from '../../../src/text/money';
import type { CreditCase } from '../../api/resources';
import { type Words, dailyRate } from '../../text/words';

/** The API's limit on the reason of a dispute or a request. */
export const REASON_BYTES = 200;

export const CASES: Words = {
  disputed: ['You disputed a purchase', '已提出消费争议'],
  dispute_upheld: ['Your dispute was upheld', '争议成立'],
  dispute_rejected: ['Your dispute was rejected', '争议被驳回'],
  dispute_refunded: ['A disputed purchase was refunded', '争议消费已退款'],
  restructuring_requested: ['You asked for restructuring', '已申请债务重组'],
  restructuring_granted: ['Your debt was restructured', '欠款已重组'],
  restructuring_refused: ['Restructuring was refused', '重组申请被拒绝'],
  waived: ['Charges were waived', '息费已减免'],
  credited: ['Your debt was reduced', '欠款已调减'],
  settled_for_less: ['Part of your debt was forgiven', '部分欠款已免除'],
  fraud: ['Debt was cancelled as fraud', '欺诈欠款已撤销'],
  reclaimed: ['A refund went to the lender', '退款已归还授信方'],
  rate_set: ['Your interest rate changed', '利率已调整'],
  bill_day_set: ['Your billing day changes', '账单日调整'],
};

export function caseNote({ date, amount, daily_interest_ppm: rate, bill_day, reason }: CreditCase): string {
  return [date, amount?.amount && money(amount), rate !== undefined && dailyRate(rate), bill_day && t(`Day ${bill_day}`, `每月 ${bill_day} 日`), reason].filter(Boolean).join(' · ');
}
