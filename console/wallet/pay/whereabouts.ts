import { get } from '../../src/api/http';
import { t } from '../../src/state/preferences.svelte';
import { postingsAt } from '../api/postings';
import type { Closure, Repayment } from '../api/resources';
import { session } from '../state/session.svelte';

/** Where the money of a failed card payment or credit activity went. */
export async function whereabouts({ name, kind, progress }: Partial<Repayment> = {}): Promise<string> {
  const last = progress?.at(-1);
  if (!progress) return t('It was declined or returned, and has not changed what you owe.', '交易被拒绝或退回，欠款未变。');
  if (!last) return t('It was never paid. No money has moved.', '交易未付款，资金未变动。');
  if (last.stage === 'not_funded') return t('The bank declined it. Nothing was taken from your card.', '银行扣款失败，未从银行卡扣款。');
  if (kind === 'payment') {
    return t('The payee was not paid. The money goes back to your card, or else stays in your balance.', '未能付给收款方，扣款将退回银行卡；未能退回的留在余额中。');
  }
  // A loan to a card and a closed wallet's payout are withdrawals too, and neither returns to the balance.
  const [postings, closure] = await Promise.all([postingsAt(Date.parse(last.reach_time)), get<Closure>(`${session.account}/closure`)]);
  if (postings.some(({ side, counter_account }) => side === 'credit' && counter_account === name)) {
    return t('The bank declined it. The money went back to your balance.', '银行拒绝了交易，款项已退回余额。');
  }
  if (closure.payout === name) return t('The bank declined it. The money is kept for you. Home shows what you can claim.', '银行拒绝了交易，款项已代为保管，可在首页查看并领取。');
  return t('The bank declined it. Nothing reached the card.', '银行拒绝了交易，款项未到卡。');
}
