// The tenant's aliases, so that accounts can be shown by name.

import { idOf, scan } from '../api/http';
import type { Alias } from '../api/resources';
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

export const loadAliases = async () => (await scan<Alias>('aliases', PAGES_MAX)).rows;
