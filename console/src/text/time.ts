// Times in UTC+8, the zone of the ledger's business days.

export const DAY_MS = 86_400_000;
const OFFSET_MS = 8 * 3_600_000;

const local = (at: string | number) => new Date(new Date(at).getTime() + OFFSET_MS).toISOString();

/** `2027-01-15` */
export const date = (at: string | number) => local(at).slice(0, 10);

/** `08:30:00` */
export const timeOfDay = (at: string | number) => local(at).slice(11, 19);

export const time = (at: string | number) => `${date(at)} ${timeOfDay(at)}`;

/** The first moment of a date, in RFC 3339. */
export const startOf = (day: string) => `${day}T00:00:00+08:00`;

export const plusDays = (day: string, days: number) => date(Date.parse(startOf(day)) + days * DAY_MS);

/** The dates of a month such as `2027-01`, and its bounds. */
export function monthOf(month: string): { days: string[]; since: string; until: string } {
  const days = Array.from({ length: 31 }, (_, day) => plusDays(`${month}-01`, day)).filter((day) => day.startsWith(month));
  return { days, since: startOf(`${month}-01`), until: startOf(plusDays(`${month}-01`, days.length)) };
}
