// The instalment plans that a line offers.

import { Problem } from '../../src/api/http';
import { t } from '../../src/state/preferences.svelte';
import { money } from '../../src/text/money';
import type { CreditLine, Money, Schedule } from '../api/resources';
import { quote } from './facts';

/** Leaves out a plan that is refused, such as one above the cost cap. */
export async function schedulesOf(line: CreditLine, operation: string, amount?: Money): Promise<Schedule[]> {
  const quotes = line.rates.instalment_fees.map(async ({ periods }) => {
    try {
      return (await quote(line.name, operation, amount, { periods })).schedule ?? [];
    } catch (error) {
      if (error instanceof Problem && !error.isOpen) return [];
      throw error;
    }
  });
  return (await Promise.all(quotes)).flat();
}

export const scheduleChoice = ({ periods, total_cost, apr_simple_percent }: Schedule) => ({
  value: periods.length,
  title: `${money(periods[0]?.payment ?? total_cost)} × ${t(`${periods.length} months`, `${periods.length} 期`)}`,
  note: t(`Costs ${money(total_cost)} · ${apr_simple_percent}% a year`, `总费用 ${money(total_cost)} · 年化 ${apr_simple_percent}%`),
});
