// Finds what an id, a resource name, a phone number, a handle, an alias or an order number stands for.

import { Problem, get, nameOf, post, scan } from './http';

/** Any resource of the API. */
export type Found = { name: string } & Record<string, unknown>;
export interface Findings { found: Found[]; isCut: boolean }

/** The API finds an order number only with its merchant. Without one, this many pages of 1,000 are read from each list. */
const PAGES_MAX = 5;
const FOUND_MAX = 20;

/** A transaction and its postings share an id. */
const COLLECTIONS: Record<string, string[]> = {
  tr_: ['transactions', 'transfers'], hold_: ['holds'], chg_: ['charges'], ref_: ['refunds'], env_: ['envelopes'], off_: ['offers'],
  rep_: ['repayments'], sord_: ['service-orders'], svc_: ['services'],
};
const NUMBERED = { charges: 'out_trade_no', refunds: 'out_refund_no', 'service-orders': 'out_order_no' };

/** What has no id of its own is named below its account. */
const NESTED = /^(?:accounts\/)?(acc_[\w.-]+\/(?:cards|credit-applications|credit-lines)\/\w[\w.-]*)/;
const ORDER_NUMBER = /^[\w|*-]{1,64}$/;
/** An account as the wallet and the console abbreviate it. */
export const SHORT_ID = /^acc_(?:…|\.{3})([0-9a-f]{8})$/;
const ALIAS = /^[\w.-]{1,64}$/;
const PHONE_NUMBER = /^\+?(?:[ ()-]*\d){5,15}$/;
const HANDLE = /^@?(?!acc_)[a-z][\w.-]{2,31}$/i;

/** A term that a collection refuses as malformed is not in it. */
async function read(path: string): Promise<Found[]> {
  try {
    return [await get<Found>(path)];
  } catch (error) {
    if (error instanceof Problem && (error.code.endsWith('_NOT_FOUND') || error.code === 'INVALID_FIELD')) return [];
    throw error;
  }
}

const readAccount = (id: string) => read(nameOf('accounts', id));

async function byHandle(handle: string): Promise<Found[]> {
  try {
    return await read((await post<{ account: string }>('payees:find', { handle })).account);
  } catch (error) {
    if (error instanceof Problem && ['HANDLE_NOT_FOUND', 'INVALID_FIELD'].includes(error.code)) return [];
    throw error;
  }
}

async function byId(id: string): Promise<Found[]> {
  if (id.startsWith('acc_')) return readAccount(id);
  const collections = COLLECTIONS[id.slice(0, id.indexOf('_') + 1)] ?? [];
  return (await Promise.all(collections.map((collection) => read(nameOf(collection, id))))).flat();
}

async function byNumber(number: string, merchant: string): Promise<Findings> {
  // A mistyped merchant is an error, and not an order that does not exist.
  const owner = merchant && (await get<Found>(nameOf('accounts', merchant))).name;
  const parts = await Promise.all(
    Object.entries(NUMBERED).map(async ([collection, field]) => {
      if (owner) return { found: await read(`${owner}/${nameOf(collection, number)}`), isCut: false };
      const { rows, isCut } = await scan<Found>(collection, PAGES_MAX);
      return { found: rows.filter((row) => row[field] === number), isCut };
    }),
  );
  const found = parts.flatMap((part) => part.found);
  return { found: found.slice(0, FOUND_MAX), isCut: found.length > FOUND_MAX || parts.some((part) => part.isCut) };
}

export async function search(term: string, merchant: string): Promise<Findings> {
  const end = SHORT_ID.exec(term)?.[1];
  if (end) {
    const { rows, isCut } = await scan<Found>('accounts', PAGES_MAX);
    return { found: rows.filter(({ name }) => name.endsWith(end)).slice(0, FOUND_MAX), isCut };
  }
  const nested = NESTED.exec(term)?.[1];
  if (nested) return { found: await read(`accounts/${nested}`), isCut: false };
  const found = await byId(/^[a-z:-]+\/([^/]+)/.exec(term)?.[1] ?? term);
  if (found.length) return { found, isCut: false };
  const isPhoneNumber = PHONE_NUMBER.test(term);
  const [reached, named, orders] = await Promise.all([
    isPhoneNumber || HANDLE.test(term) ? byHandle(term) : [],
    // An alias is read by its address, and a phone number must stay out of access logs.
    ALIAS.test(term) && !isPhoneNumber ? readAccount(`acc_${term}`) : [],
    ORDER_NUMBER.test(term) ? byNumber(term, merchant) : { found: [], isCut: false },
  ]);
  const accounts = [...reached.filter(({ name }) => name !== named[0]?.name), ...named];
  return { found: [...accounts, ...orders.found], isCut: orders.isCut };
}
