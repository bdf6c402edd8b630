// A tenant's totals. The API has none, so they are sums over its lists, one for each currency.

import { date, startOf } from '../text/time';
import { scan, withQuery } from './http';
import type { Account, Charge, Transfer } from './resources';

/** A page has 1,000 rows. */
const PAGES_MAX = 10;
const LARGEST_MAX = 5;

export interface Tally { count: number; amount: bigint }
export interface Volume { currency: string; all: Tally; byKind: Map<string, Tally>; byDay: Map<string, Tally> }
export interface Sales { currency: string; count: number; paid: bigint; refunded: bigint; fees: bigint }
export interface Balances { currency: string; count: number; posted: bigint; held: bigint; overdrawn: bigint; largest: Account[] }
/** If it `isCut`, it covers only the newest rows. */
export interface Totals<T> { totals: T[]; isCut: boolean }

const add = <T>(rows: T[], amountOf: (row: T) => bigint) => rows.reduce((total, row) => total + amountOf(row), 0n);

function groupBy<T>(rows: T[], keyOf: (row: T) => string): [string, T[]][] {
  const groups = new Map<string, T[]>();
  for (const row of rows) {
    const group = groups.get(keyOf(row));
    if (group) group.push(row);
    else groups.set(keyOf(row), [row]);
  }
  return [...groups].sort(([one], [other]) => (one < other ? -1 : 1));
}

/** What the tenant's accounts paid from the start of a day on. Each posted leg is one payment. */
export async function readVolume(day: string): Promise<Totals<Volume>> {
  const { rows, isCut } = await scan<Transfer>(withQuery('transfers', { since: startOf(day) }), PAGES_MAX);
  const payments = rows.flatMap(({ legs, kind, exact_kind, create_time }) =>
    legs.filter(({ state }) => state === 'posted').map(({ amount }) => ({ ...amount, kind: exact_kind || kind, day: date(create_time) })),
  );
  const tally = (some: typeof payments) => ({ count: some.length, amount: add(some, ({ amount }) => amount) });
  const totals = groupBy(payments, ({ currency }) => currency).map(([currency, some]) => {
    const by = (field: 'kind' | 'day') => new Map(groupBy(some, (payment) => payment[field]).map(([key, group]) => [key, tally(group)]));
    return { currency, all: tally(some), byKind: by('kind'), byDay: by('day') };
  });
  return { totals, isCut };
}

/** The paid ones of the charges that were created from the start of a day on. */
export async function readSales(day: string): Promise<Totals<Sales>> {
  const { rows, isCut } = await scan<Charge>(withQuery('charges', { since: startOf(day) }), PAGES_MAX);
  const totals = groupBy(rows.filter(({ state }) => ['paid', 'settled'].includes(state)), ({ amount }) => amount.currency).map(([currency, charges]) => {
    const total = (field: 'amount' | 'refunded' | 'fee') => add(charges, (charge) => charge[field].amount);
    return { currency, count: charges.length, paid: total('amount'), refunded: total('refunded'), fees: total('fee') };
  });
  return { totals, isCut };
}

export async function readBalances(): Promise<Totals<Balances>> {
  const { rows, isCut } = await scan<Account>('accounts?state=open', PAGES_MAX);
  const totals = groupBy(rows, ({ posted }) => posted.currency).map(([currency, accounts]) => {
    const funded = accounts.filter(({ posted }) => posted.amount > 0n).sort((one, other) => Number(other.posted.amount - one.posted.amount));
    const posted = add(funded, (account) => account.posted.amount);
    const overdrawn = posted - add(accounts, (account) => account.posted.amount);
    return { currency, count: accounts.length, posted, overdrawn, held: add(accounts, ({ held }) => held.amount), largest: funded.slice(0, LARGEST_MAX) };
  });
  return { totals, isCut };
}
