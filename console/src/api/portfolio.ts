// The portfolio report, which the API gives in pages that add up.

import { textCell } from '../text/csv';
import { decimal } from '../text/money';
import { scan } from './http';

/** A page has 1,000 lines. */
const PAGES_MAX = 1_000;

export const COUNTS = ['lines', 'lines_with_debt', 'lines_overdue'] as const;
export const AMOUNTS = [
  'principal', 'interest', 'fees', 'outstanding',
  'current', 'overdue_1_to_30', 'overdue_31_to_60', 'overdue_61_to_90', 'overdue_over_90', 'past_due',
  'due_in_7_days', 'due_in_30_days', 'due_in_90_days',
  'interest_income', 'fee_income', 'penalty_income', 'written_off',
] as const;

export type AmountName = (typeof AMOUNTS)[number];
export type PortfolioRow = { product: string; currency_code: string } & Record<(typeof COUNTS)[number], number> & Record<`${AmountName}_minor`, bigint>;

export const amountIn = (row: PortfolioRow, name: AmountName) => ({ amount: row[`${name}_minor`], currency: row.currency_code });

export async function readPortfolio(path: string): Promise<{ rows: PortfolioRow[]; isCut: boolean }> {
  const { rows, isCut } = await scan<PortfolioRow>(path, PAGES_MAX);
  const sums = new Map<string, PortfolioRow>();
  for (const row of rows) {
    const key = `${row.product} ${row.currency_code}`;
    const sum = sums.get(key);
    if (sum) {
      for (const name of COUNTS) sum[name] += row[name];
      for (const name of AMOUNTS) sum[`${name}_minor`] += row[`${name}_minor`];
    } else {
      sums.set(key, row);
    }
  }
  return { rows: [...sums].sort(([one], [other]) => (one < other ? -1 : 1)).map(([, row]) => row), isCut };
}

/** As `paycore credit portfolio --csv` prints it. */
export function portfolioCsv(rows: PortfolioRow[]): string {
  const cells = (row: PortfolioRow) => [textCell(row.product), row.currency_code, ...COUNTS.map((name) => row[name]), ...AMOUNTS.map((name) => decimal(amountIn(row, name)))];
  return [['product', 'currency', ...COUNTS, ...AMOUNTS], ...rows.map(cells)].map((line) => `${line.join(',')}\n`).join('');
}
