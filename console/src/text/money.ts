// Amounts as text, without floating-point arithmetic.

import type { Money } from '../api/resources';

/** The ledger's currencies that do not have two decimals. A browser's own table differs from ISO 4217. */
const DECIMALS: [number, string][] = [
  [0, 'BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XOF XPF'],
  [3, 'BHD IQD JOD KWD LYD OMR TND'],
  [4, 'CLF UYW'],
];

/** The largest amount of one request, in minor units. */
const AMOUNT_MAX = 10n ** 15n;

/** A tenant's own asset has its scale in its code: `PTS/0`. */
export function decimalsOf(currency: string): number {
  const scale = /\/(\d)$/.exec(currency)?.[1];
  return scale ? Number(scale) : (DECIMALS.find(([, codes]) => codes.split(' ').includes(currency))?.[0] ?? 2);
}

/** As the CLI takes it: `-1234.50`. */
export function decimal({ amount, currency }: Money): string {
  const decimals = decimalsOf(currency);
  const digits = (amount < 0n ? -amount : amount).toString().padStart(decimals + 1, '0');
  const point = digits.length - decimals;
  return `${amount < 0n ? '-' : ''}${digits.slice(0, point)}${decimals ? '.' : ''}${digits.slice(point)}`;
}

/** As a person reads it: `−¥1,234.50`. */
export function money(value: Money): string {
  const plain = decimal(value).replace('-', '');
  const grouped = plain.replace(/^\d+/, (whole) => whole.replace(/\B(?=(\d{3})+$)/g, ','));
  return `${value.amount < 0n ? '−' : ''}${value.currency === 'CNY' ? '¥' : `${value.currency}\u00a0`}${grouped}`;
}

/** Reads a positive amount. It is undefined if it would have to be rounded, or is too large. */
export function readMoney(text: string, currency: string): Money | undefined {
  const [, whole, fraction = ''] = /^(\d+)(?:\.(\d+))?$/.exec(text.trim()) ?? [];
  const decimals = decimalsOf(currency);
  if (whole === undefined || fraction.length > decimals) return undefined;
  const amount = BigInt(whole + fraction.padEnd(decimals, '0'));
  return amount > 0n && amount <= AMOUNT_MAX ? { amount, currency } : undefined;
}

export function sum(values: Money[], currency: string): Money {
  return { amount: values.reduce((total, value) => total + value.amount, 0n), currency };
}
