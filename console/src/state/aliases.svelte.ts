// The tenant's aliases, so that accounts can be shown by name.

import { get, idOf, withQuery } from '../api/http';
import type { Alias, Page } from '../api/resources';
import { session } from './session.svelte';

/** Accounts whose aliases are on later pages are shown by id. */
const PAGES_MAX = 5;

class Aliases {
  all = $state.raw<Alias[]>([]);
  #byAccount = $derived(Object.fromEntries(this.all.map(({ account, alias }) => [account, alias])));

  /** What to call an account, here and on a command line. */
  of(account: string): string {
    return this.#byAccount[account] ?? idOf(account);
  }

  /** One of the demo's accounts, for a page to start with. It is empty elsewhere. */
  sample(alias: string): string {
    return session.caller?.is_demo && this.all.some((known) => known.alias === alias) ? alias : '';
  }
}

export const aliases = new Aliases();

export async function loadAliases(): Promise<Alias[]> {
  const all: Alias[] = [];
  let cursor: string | null = '';
  for (let pages = 0; cursor !== null && pages < PAGES_MAX; pages++) {
    const page: Page<Alias> = await get(withQuery('aliases', { limit: 1000, cursor }));
    all.push(...page.data);
    cursor = page.next_cursor;
  }
  return all;
}
