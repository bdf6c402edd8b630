import { get, idOf, withQuery } from '../../../src/api/http';
import type { Card, Customer, Notice, Page, Repayment } from '../../api/resources';
import { session } from '../../state/session.svelte';

/** The events that are searched, from the instant at which the payment began. */
const EVENTS_MAX = 50;

/** The bound cards of a payment. It has only the banks' tokens, so it is looked for in each card's history. */
export async function cardsOf({ name, pay_time }: Repayment): Promise<Card[]> {
  const { account } = session;
  const [{ cards }, earlier] = await Promise.all([
    get<Customer>(`${account}/customer`),
    get<Page<Notice>>(withQuery('events', { account, until: pay_time, without_postings: true, limit: 1 })),
  ]);
  const histories = await Promise.all(
    cards.map((card) => get<Page<Repayment>>(withQuery(`${account}/repayments`, { card: idOf(card.name), cursor: earlier.data[0]?.id, limit: EVENTS_MAX }))),
  );
  return cards.filter((_, index) => histories[index]?.data.some((payment) => payment.name === name));
}
