// When scheduled repayments run.

import { date, monthOf, plusDays, timeOn } from '../../../src/text/time';

/** Early enough in the day for a bank's cut-off. */
export const HOUR = 9;
/** Leaves room for a weekend. */
const DAYS_EARLY = 3;

export const runTimeOn = (day: string) => timeOn(day, `${String(HOUR).padStart(2, '0')}:00:00`);

export const firstRunDate = (now: string) => plusDays(date(now), Date.parse(now) < Date.parse(runTimeOn(date(now))) ? 0 : 1);

/** A date that is never after a bill's due date. It is still to come if that is possible. */
export function proposedDate(due: string, now: string): string {
  const [early, first] = [plusDays(due, -DAYS_EARLY), firstRunDate(now)];
  return early < first && first <= due ? first : early;
}

/** Whether a monthly autopay on a day runs between now and a due date. A shorter month uses its last day. */
export function runsBy(day: number, due: string, now: string): boolean {
  const first = firstRunDate(now);
  const runs = [first, plusDays(`${first.slice(0, 7)}-15`, 30)].flatMap((month) => monthOf(month.slice(0, 7)).days.slice(0, day).slice(-1));
  return runs.some((run) => first <= run && run <= due);
}
