// Finding payees, and the names that payers see. Each name is read once.

import { Problem, get, idOf, nameOf, post } from '../../src/api/http';
import { otherSideOf } from '../../src/api/parties';
import { t } from '../../src/state/preferences.svelte';
import { shortId } from '../../src/text/labels';
import { session } from '../state/session.svelte';
import { Mistake } from '../text/problems';
import { cardName } from '../text/words';
import type { Checkout, Customer, Payee, ServiceAuthorization } from './resources';

/** A month's bill can name many. */
const KEPT_MAX = 1000;
const names = new Map<string, Promise<string>>();
const PAUSES_MS = [1000, 3000];

/** An order's other side depends on who is signed in. */
const keyOf = (name: string) => `${session.account} ${name}`;

/** Anyone can have any name, so a payment shows the id too. */
export const describe = ({ account, display_name }: Payee) => ({ name: display_name, id: shortId(idOf(account)) });

async function read(name: string): Promise<string> {
  if (name.includes('/services/')) return displayName((await get<ServiceAuthorization>(name)).merchant_account);
  if (name.includes('/cards/')) {
    // Reading a card that was removed would be an error.
    const card = (await get<Customer>(`${session.account}/customer`)).cards.find((bound) => bound.name === name);
    return card ? cardName(card) : '';
  }
  if (!/^(accounts|charges)\/[^/]+$/.test(name)) {
    const other = await otherSideOf(name, session.account);
    return other && displayName(other);
  }
  const payee = name.startsWith('charges/') ? (await get<Checkout>(`${name}/checkout`)).merchant : await get<Payee>(`${name}/payee`);
  return payee.display_name || describe(payee).id;
}

/** A long list can run into the session's rate limit, which soon passes. */
async function readPatiently(name: string): Promise<string> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await read(name);
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      const pause = PAUSES_MS[attempt];
      if (error.code !== 'RATE_LIMITED' || !pause) {
        names.delete(keyOf(name));
        return shortId(idOf(name));
      }
      await new Promise((resume) => setTimeout(resume, pause));
    }
  }
}

/** The name of an account or a card, or of the other side of an order or an authorized service, or else its short id. Empty if an order has no other side. */
export function displayName(name: string): Promise<string> {
  if (names.size >= KEPT_MAX) names.clear();
  const known = names.get(keyOf(name)) ?? readPatiently(name);
  // The customer can rename a card.
  if (!name.includes('/cards/')) names.set(keyOf(name), known);
  return known;
}

/** Whether `displayName` needs no call. */
export const isNameKnown = (name: string) => names.has(keyOf(name));

/** Finds another account by phone number, handle or id. */
export async function findPayee(typed: string): Promise<Payee> {
  const id = idOf(typed.trim());
  try {
    // Each search counts against the day's budget, so it is never repeated automatically.
    return await (id.startsWith('acc_') ? get<Payee>(`${nameOf('accounts', id)}/payee`) : post<Payee>('payees:find', { handle: typed }));
  } catch (error) {
    if (!(error instanceof Problem && error.fields.length)) throw error;
    throw new Mistake(t('Enter a whole phone number with its country code, a handle or an account id.', '请输入带国家代码的完整手机号、用户名或账号。'));
  }
}
