// What an account has yet to pay or answer. It is read from the state of each product, so a debt is one item however many events it has had.

import { DAY_MS, date } from '../text/time';
import { get, scan, withQuery } from './http';
import type { AccountEvent, Clock, CreditLine, Household, Money, ServiceOrder } from './resources';

export interface OpenItem<Kind = 'arrears' | 'written_off' | 'credit_bill' | 'household_bill' | 'service_order' | 'offer' | 'autopay_ended'> {
  kind: Kind;
  /** The resource, as its events name it. */
  subject: string;
  /** The other side: an account, or a name that leads to one. */
  party: string;
  amount?: Money;
  dueDate?: string;
  isLate?: boolean;
  daysLate?: number;
  /** The number of a credit bill. */
  bill?: number;
}

export interface OpenItems { lines: CreditLine[]; items: OpenItem[]; events: AccountEvent[]; isCut: boolean }

/** The newest 1,000 rows of a list. */
export const readList = <T>(collection: string, filters: Record<string, string | boolean>) => scan<T>(withQuery(collection, filters), 1);

/** `offer.paid` for `paycore.offer.paid.v1`. */
export const typeOf = ({ type }: { type: string }) => type.replace(/^paycore\.|\.v1$/g, '');

/** The latest event of each offer, from events that come newest first. */
export const offerEvents = (events: AccountEvent[]) =>
  [...new Map(events.filter(({ subject }) => subject.startsWith('offers/')).reverse().map((event) => [event.subject, event])).values()];

/** Offers have no list, but they last only a day. */
async function readLastDay(account: string) {
  const since = new Date(Date.parse((await get<Clock>('clock')).time) - DAY_MS).toISOString();
  return readList<AccountEvent>('events', { account, since, without_postings: true });
}

/** What a line asks for first. A bill's `unpaid` includes the arrears, so the bill waits until those are repaid. */
function itemOfLine({ name, past_due, days_past_due, written_off, open_bills, date: today }: CreditLine): OpenItem[] {
  const line = { subject: name, party: name };
  if (past_due.amount) {
    const dueDate = open_bills.find(({ state }) => state === 'overdue')?.due_date;
    return [{ ...line, kind: 'arrears', amount: { ...past_due, amount: past_due.amount + written_off.amount }, dueDate, isLate: true, daysLate: days_past_due }];
  }
  if (written_off.amount) return [{ ...line, kind: 'written_off', amount: written_off, isLate: true }];
  const bill = open_bills.findLast(({ state, unpaid }) => state === 'billed' && unpaid.amount);
  return bill ? [{ ...line, kind: 'credit_bill', amount: bill.unpaid, dueDate: bill.due_date, isLate: bill.due_date < today, bill: bill.number }] : [];
}

const itemsOfLink = ({ name, biller_account: party, bills, is_mandate_ended }: Household['links'][number]): OpenItem[] => [
  ...bills.map(({ charge, amount, due_date, is_overdue }): OpenItem => ({ kind: 'household_bill', subject: charge, party, amount, dueDate: due_date, isLate: is_overdue })),
  ...(is_mandate_ended ? [{ kind: 'autopay_ended', subject: name, party } as const] : []),
];

const itemOfOrder = ({ name, merchant_account, total, collection }: ServiceOrder): OpenItem => ({
  kind: 'service_order', subject: name, party: merchant_account, amount: total, dueDate: collection && date(collection.due_time), isLate: Boolean(collection?.overdue_day),
});

const itemOfOffer = ({ subject, time, data }: AccountEvent): OpenItem => ({
  kind: 'offer', subject, party: data.payer_account ?? subject, amount: data.amount, dueDate: date(Date.parse(time) + DAY_MS),
});

/** Overdue items come first, and then the earliest due date. */
export const byUrgency = (one: OpenItem<string>, other: OpenItem<string>) =>
  Number(other.isLate ?? false) - Number(one.isLate ?? false) || (one.dueDate ?? '9999').localeCompare(other.dueDate ?? '9999');

/** `account` is its resource name, with the id and not an alias. */
export async function readOpenItems(account: string): Promise<OpenItems> {
  const [lines, household, orders, events] = await Promise.all([
    readList<CreditLine>('credit-lines', { account }),
    get<Household>(`${account}/household`),
    readList<ServiceOrder>('service-orders', { account, state: 'completed' }),
    readLastDay(account),
  ]);
  const items = [
    ...lines.rows.flatMap(itemOfLine),
    ...household.links.flatMap(itemsOfLink),
    // The list also has the orders that the account has sold.
    ...orders.rows.filter(({ customer_account }) => customer_account === account).map(itemOfOrder),
    ...offerEvents(events.rows).filter((event) => typeOf(event) === 'offer.paid').map(itemOfOffer),
  ];
  return { lines: lines.rows, items: items.sort(byUrgency), events: events.rows, isCut: orders.isCut || events.isCut };
}
