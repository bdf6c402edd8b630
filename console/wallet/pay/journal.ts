// The payment whose outcome the customer has not seen yet. Each account has at most one.
//
// It is in local storage from before it is sent until the ledger has answered, so that every tab finds it and none starts another.
// A paid one then stays in its tab's storage until the receipt is closed, so that a reload shows the receipt again.

import type { Signed } from '../../src/api/http';
import { parse, stringify } from '../../src/api/json';
import type { Confirmation } from './confirmation';

/** A signature may be stored, unlike a password: it pays only this request, and only once. */
export type Entry = Confirmation & { key: string; signed?: Signed };

const itemOf = (account: string) => `wallet.payment.${account}`;

function read(storage: Storage, account: string): Entry | undefined {
  const text = storage.getItem(itemOf(account));
  return text ? (parse(text) as Entry) : undefined;
}

export const journal = {
  pending: (account: string) => read(localStorage, account),
  unseen: (account: string) => read(sessionStorage, account),
  begin: (account: string, entry: Entry) => localStorage.setItem(itemOf(account), stringify(entry)),
  end(account: string, entry: Entry, isPaid: boolean) {
    if (isPaid) sessionStorage.setItem(itemOf(account), stringify(entry));
    const stored = read(localStorage, account);
    // After a refused signature, another tab may have sent the same key by password.
    if (stored?.key === entry.key && (isPaid || stored.signed?.signature === entry.signed?.signature)) localStorage.removeItem(itemOf(account));
  },
  forget: (account: string) => [localStorage, sessionStorage].forEach((storage) => storage.removeItem(itemOf(account))),
  seen: (account: string) => sessionStorage.removeItem(itemOf(account)),
};
