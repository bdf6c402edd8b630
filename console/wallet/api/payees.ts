// Finding payees, and the names that payers see. Each name is read once.

import { Problem, get, idOf, nameOf, post } from '../../src/api/http';
import { t } from '../../src/state/preferences.svelte';
import { shortId } from '../../src/text/labels';
import { Mistake } from '../text/problems';
import type { Checkout, Payee, ServiceAuthorization } from './resources';

/** A month's bill can name many. */
const KEPT_MAX = 1000;
const names = new Map<string, Promise<string>>();

/** Anyone can have any name, so a payment shows the id too. */
export const describe = ({ account, display_name }: Payee) => ({ name: display_name, id: shortId(idOf(account)) });

async function read(name: string): Promise<string> {
  try {
    if (name.includes('/services/')) return await displayName((await get<ServiceAuthorization>(name)).merchant_account);
    const payee = name.startsWith('charges/') ? (await get<Checkout>(`${name}/checkout`)).merchant : await get<Payee>(`${name}/payee`);
    return payee.display_name || describe(payee).id;
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    names.delete(name);
    return shortId(idOf(name));
  }
}

/** The display name of an account, or of the merchant of a charge or an authorized service, or else its short id. */
export function displayName(name: string): Promise<string> {
  if (names.size >= KEPT_MAX) names.clear();
  const known = names.get(name) ?? read(name);
  names.set(name, known);
  return known;
}

/** Finds another account by phone number, handle or id. */
export async function findPayee(typed: string): Promise<Payee> {
  const id = idOf(typed.trim());
  try {
    // Each search counts against the day's budget, so it is never repeated automatically.
    return await (id.startsWith('acc_') ? get<Payee>(`${nameOf('accounts', id)}/payee`) : post<Payee>('payees:find', { handle: typed }));
  } catch (error) {
    if (!(error instanceof Problem && error.fields.length)) throw error;
    throw new Mistake(t('Enter a whole phone number, handle or account id.', '请输入完整的手机号、用户名或账号。'));
  }
}
