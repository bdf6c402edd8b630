import { get } from '../../src/api/http';
import { Query } from '../../src/state/query.svelte';
import type { Repayment } from '../api/resources';

const POLL_MS = 1000;

export const FAILURES = ['refunded', 'failed', 'bounced'];

type Followed = Pick<Repayment, 'state'> & Partial<Repayment>;

/** Reads a card payment or a credit activity until it has ended. */
export function follow(name: () => string): Query<Followed> {
  const latest: Query<Followed> = new Query(name, async (path) => (latest.data && ['done', ...FAILURES].includes(latest.data.state) ? latest.data : get(path)), POLL_MS);
  return latest;
}
