import { get, withQuery } from '../../src/api/http';
import { session } from '../state/session.svelte';
import type { Page, Posting } from './resources';

/** The wallet's postings of one instant. A session cannot read a transfer by its name. */
export async function postingsAt(ms: number): Promise<Posting[]> {
  const [since, until] = [ms, ms + 1].map((bound) => new Date(bound).toISOString());
  return (await get<Page<Posting>>(withQuery(`${session.account}/postings`, { since, until, limit: 1000 }))).data;
}
