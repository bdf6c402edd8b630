import { get, withQuery } from '../../../src/api/http';
import { typeOf } from '../../../src/api/openItems';
import type { Envelope, Notice, Page, Repayment } from '../../api/resources';

/** An envelope that is not paid for expires this long after its creation. */
const PAY_MS = 15 * 60_000;
const EVENTS_MAX = 100;

/** The card payment that failed to fund an envelope, unless another is under way. Only the payment names the other. */
export async function failedFunding({ name, sender_account: account, amount, expire_time }: Envelope): Promise<Repayment | undefined> {
  const since = new Date(Date.parse(expire_time) - PAY_MS).toISOString();
  const { data } = await get<Page<Notice>>(withQuery('events', { account, since, until: expire_time, without_postings: true, oldest_first: true, limit: EVENTS_MAX }));
  const begun = data.filter((event) => typeOf(event) === 'payment.funding' && event.data.amount?.amount === amount.amount);
  const payments = (await Promise.all(begun.map(({ subject }) => get<Repayment>(subject)))).filter(({ payee }) => payee === name);
  return payments.every(({ state }) => state === 'refunded') ? payments.at(-1) : undefined;
}
