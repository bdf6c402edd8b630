// The postings of a charge. The API has no index by charge, so they are picked from the events of its two parties.

import { get, withQuery } from '../../api/http';
import type { Charge, Event, Leg, Page, Refund } from '../../api/resources';

/** How many events of each party are read from the charge's creation on, and again around each refund. */
const EVENTS_MAX = 200;
const REFUNDS_MAX = 5;

/** Shards stamp their own times, so a posting can seem a little older than its cause. */
const SKEW_MS = 1000;

function legOf({ type, source, data: { amount, counter_account = '' } }: Event): Leg[] {
  if (amount && type === 'paycore.account.debited.v1') return [{ debit_account: source, credit_account: counter_account, amount }];
  if (amount && type === 'paycore.account.credited.v1') return [{ debit_account: counter_account, credit_account: source, amount }];
  return [];
}

export async function chargeLegs(charge: Charge): Promise<{ legs: Leg[]; isPartial: boolean }> {
  if (!charge.payer_account) return { legs: [], isPartial: false };
  const refunds = await get<Page<Refund>>(withQuery('refunds', { charge: charge.name, limit: REFUNDS_MAX }));
  const times = [charge.pay_time ?? charge.create_time, ...refunds.data.map((refund) => refund.create_time)];
  const reads = times.flatMap((time) => {
    const since = time && new Date(Date.parse(time) - SKEW_MS).toISOString();
    const read = (account?: string) => get<Page<Event>>(withQuery('events', { account, since, oldest_first: true, limit: EVENTS_MAX }));
    return [read(charge.payer_account), read(charge.merchant_account)];
  });
  const pages = await Promise.all(reads);
  const events = new Map(pages.flatMap((page) => page.data).map((event) => [event.id, event]));
  const own = [...events.values()].filter((event) => event.data.counter_account === charge.name);
  own.sort((one, other) => Date.parse(one.time) - Date.parse(other.time));
  return { legs: own.flatMap(legOf), isPartial: pages.some((page) => page.has_more) };
}
