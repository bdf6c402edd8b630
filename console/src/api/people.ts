// The display names of accounts, and of the other sides of orders. Rows that name the same one share a read.

import { credentials, getOptional } from './http';
import { otherSideOf } from './parties';
import type { Charge, Payee } from './resources';

export interface Person { account: string; name: string }

/** A name that was changed or erased elsewhere is shown for this long. */
const KEPT_MS = 60_000;

const people = new Map<string, Promise<Person | undefined>>();

async function read(name: string, self: string): Promise<Person | undefined> {
  let account = await otherSideOf(name, self);
  if (account.startsWith('charges/')) {
    const charge = await getOptional<Charge>(account);
    account = (charge?.merchant_account === self ? charge.payer_account : charge?.merchant_account) ?? '';
  }
  return account ? { account, name: (await getOptional<Payee>(`${account}/payee`))?.display_name ?? '' } : undefined;
}

/** The account that `name` is or leads to, as `self` sees it. A new `version` reads it again. */
export function personOf(name: string, self: string, version: number): Promise<Person | undefined> {
  const key = [credentials.apiKey, credentials.tenant, version, self, name].join(' ');
  let person = people.get(key);
  if (!person) {
    people.set(key, (person = read(name, self)));
    person.then(() => setTimeout(() => people.delete(key), KEPT_MS), () => people.delete(key));
  }
  return person;
}
