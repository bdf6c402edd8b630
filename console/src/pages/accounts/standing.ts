// What a customer owes, and everything of theirs that is still open.

import { get } from '../../api/http';
import { type OpenItem, offerEvents, readList, readOpenItems, typeOf } from '../../api/openItems';
import type { Account, CreditApplication, CreditLine, Envelope, Hold, Money, Offer, ServiceOrder } from '../../api/resources';
import { sum } from '../../text/money';
import { date } from '../../text/time';

export type Item = OpenItem<OpenItem['kind'] | 'dispute' | 'restructuring' | 'application' | 'hold' | 'in_use' | 'sent_offer' | 'envelope'>;
export interface Standing { owed: Money; overdue: Money; daysLate: number; lines: CreditLine[]; items: Item[]; isCut: boolean }

/** Each takes a read. */
const SENT_OFFERS_MAX = 20;

const casesOf = ({ name, disputes = [], restructuring_request: request }: CreditLine): Item[] => [
  ...disputes.map(({ purchase, amount, decide_date }): Item => ({ kind: 'dispute', subject: purchase, party: name, amount, dueDate: decide_date })),
  ...(request ? [{ kind: 'restructuring', subject: name, party: name, dueDate: request.decide_date } as const] : []),
];

export async function readStanding({ name: account, posted: { currency } }: Account): Promise<Standing> {
  const [{ lines, items, events, isCut }, applications, holds, orders, envelopes] = await Promise.all([
    readOpenItems(account),
    readList<CreditApplication>('credit-applications', { account, state: 'referred' }),
    readList<Hold>('holds', { account, state: 'active' }),
    readList<ServiceOrder>('service-orders', { account, state: 'confirmed' }),
    readList<Envelope>('envelopes', { account, state: 'open' }),
  ]);
  // The sender has no event of the payment, so only the offer says whether it was made.
  const sent = offerEvents(events).filter((event) => typeOf(event) === 'offer.created');
  const offers = await Promise.all(sent.slice(-SENT_OFFERS_MAX).map(({ subject }) => get<Offer>(subject)));
  const waiting: Item[] = [
    ...lines.flatMap(casesOf),
    ...applications.rows.map(({ name, product, limit, due_time }): Item => ({
      kind: 'application', subject: name, party: product, amount: limit, dueDate: due_time && date(due_time),
    })),
    ...holds.rows.filter(({ debit_account }) => debit_account === account).map(({ name, credit_account, remaining, expire_time }): Item => ({
      kind: 'hold', subject: name, party: credit_account, amount: remaining, dueDate: date(expire_time),
    })),
    ...orders.rows.filter(({ customer_account }) => customer_account === account).map(({ name, merchant_account, risk_fund }): Item => ({
      kind: 'in_use', subject: name, party: merchant_account, amount: risk_fund,
    })),
    ...offers.filter(({ state }) => state === 'open').map(({ name, receiver_account, amount, expire_time }): Item => ({
      kind: 'sent_offer', subject: name, party: receiver_account, amount, dueDate: date(expire_time),
    })),
    ...envelopes.rows.map(({ name, remaining, expire_time }): Item => ({ kind: 'envelope', subject: name, party: '', amount: remaining, dueDate: date(expire_time) })),
  ];
  const amounts = (isCounted: (item: OpenItem) => boolean | undefined) => items.filter(isCounted).flatMap(({ amount }) => amount ?? []);
  return {
    owed: sum([...lines.map(({ owed }) => owed), ...amounts(({ kind }) => kind === 'household_bill' || kind === 'service_order')], currency),
    overdue: sum(amounts(({ isLate }) => isLate), currency),
    daysLate: Math.max(0, ...lines.map(({ days_past_due }) => days_past_due)),
    lines,
    items: [...items, ...waiting],
    isCut: isCut || sent.length > SENT_OFFERS_MAX || [holds, orders, envelopes].some((list) => list.isCut),
  };
}
