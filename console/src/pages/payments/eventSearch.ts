// The API has no index of events by subject. A payment's state says which events it has and about when, so they are looked for there.

import { scan, withQuery } from '../../api/http';
import type { Charge, Event, Refund, Transfer } from '../../api/resources';
import { date, plusDays, startOf } from '../../text/time';

/** How many pages are read in search of one event, in each direction. */
const PAGES_MAX = 10;

/** Shards stamp their own times, so an event can seem a little older than its cause. */
const SKEW_MS = 1000;

export interface Expected {
  account: string;
  /** Such as `charge.paid`. */
  type: string;
  since: string;
  refund?: string;
}

export function transferEvents({ kind, legs, create_time: since }: Transfer): Expected[] {
  // An opening balance is part of the event `account.opened`.
  if (kind === 'opening') return [];
  const all = legs.flatMap(({ debit_account, credit_account, state }) => [
    { account: debit_account, type: 'account.debited', since },
    ...(state === 'pending' ? [] : [{ account: state === 'returned' ? debit_account : credit_account, type: 'account.credited', since }]),
  ]);
  return all.filter(({ account }) => account.startsWith('accounts/'));
}

export function chargeEvents({ merchant_account: account, state, shared, create_time, pay_time }: Charge, refunds: Refund[]): Expected[] {
  const from = (change: string, since?: string, refund?: string) => (since ? [{ account, type: `charge.${change}`, since, refund }] : []);
  const paid = ['paid', 'settled'].includes(state) ? (pay_time ?? create_time) : undefined;
  return [
    ...from('created', create_time),
    ...from('paid', paid),
    ...refunds.flatMap((refund) => from('refunded', refund.create_time, refund.name)),
    ...(shared.amount ? from('shared', paid) : []),
    ...(state === 'closed' ? from('closed', create_time) : []),
    // Most charges are settled at the next midnight, and some earlier on request.
    ...(state === 'settled' && paid ? [...from('settled', startOf(plusDays(date(paid), 1))), ...from('settled', paid)] : []),
  ];
}

/** Remembers what it has found and where it has given up, so that it is cheap to run again. */
export class EventSearch {
  #found = new Map<string, Event>();
  #abandoned = new Set<string>();

  constructor(readonly subject: string) {}

  #has({ account, type, refund }: Expected, events = [...this.#found.values()]) {
    const isIt = (event: Event) => event.source === account && event.type === `paycore.${type}.v1` && (!refund || event.data.refund === refund);
    return events.some((event) => event.subject === this.subject && isIt(event));
  }

  async #search(one: Expected, range: Record<string, string | boolean>) {
    const path = withQuery('events', { account: one.account, without_postings: one.type.startsWith('charge.'), ...range });
    const { rows, isCut } = await scan<Event>(path, PAGES_MAX, (events) => this.#has(one, events));
    for (const event of rows) if (event.subject === this.subject) this.#found.set(event.id, event);
    if (isCut) this.#abandoned.add(JSON.stringify(one));
  }

  async run(expected: Expected[]): Promise<{ events: Event[]; isPartial: boolean }> {
    for (const one of expected) {
      if (this.#has(one) || this.#abandoned.has(JSON.stringify(one))) continue;
      const before = { since: new Date(Date.parse(one.since) - SKEW_MS).toISOString(), until: one.since };
      await this.#search(one, { since: one.since, oldest_first: true });
      if (!this.#has(one)) await this.#search(one, before);
    }
    return {
      events: [...this.#found.values()].sort((one, other) => Date.parse(one.time) - Date.parse(other.time)),
      isPartial: expected.some((one) => !this.#has(one) && this.#abandoned.has(JSON.stringify(one))),
    };
  }
}
