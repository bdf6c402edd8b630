import { sum } from '../../../src/text/money';
import type { CreditLine, Money, Schedule } from '../../api/resources';

const PPM = 1_000_000n;
/** A later grant moves the plan's due dates by less than a month, relative to its start. */
const SHIFT_DAYS = 31n;

export const isListed = ({ rates }: CreditLine, periods: number) => rates.instalment_fees.some((fee) => fee.periods === periods);

export const principalOf = ({ periods, total_cost }: Schedule) => sum(periods.map(({ principal }) => principal), total_cost.currency);

/** The cost that the customer accepts. A listed fee is exact, but daily interest depends on the day of the grant. */
export function highestCost(line: CreditLine, plan: Schedule): Money {
  if (isListed(line, plan.periods.length)) return plan.total_cost;
  const margin = (principalOf(plan).amount * SHIFT_DAYS * BigInt(line.rates.daily_interest_ppm)) / PPM;
  return { ...plan.total_cost, amount: plan.total_cost.amount + margin };
}
