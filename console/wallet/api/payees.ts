// The names that payers see. Each is read once.

import { Problem, get, idOf } from '../../src/api/http';
import { shortId } from '../../src/text/labels';
import type { Checkout, Payee } from './resources';

/** A month's bill can name many. */
const KEPT_MAX = 1000;
const names = new Map<string, Promise<string>>();

/** Anyone can have any name, so a payment shows the id too. */
export const describe = ({ account, display_name }: Payee) => ({ name: display_name, id: shortId(idOf(account)) });

async function read(name: string): Promise<string> {
  try {
    const payee = name.startsWith('charges/') ? (await get<Checkout>(`${name}/checkout`)).merchant : await get<Payee>(`${name}/payee`);
    return payee.display_name || describe(payee).id;
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    names.delete(name);
    return shortId(idOf(name));
  }
}

/** The display name of an account or of a charge's merchant, or else its short id. */
export function displayName(name: string): Promise<string> {
  if (names.size >= KEPT_MAX) names.clear();
  const known = names.get(name) ?? read(name);
  names.set(name, known);
  return known;
}
