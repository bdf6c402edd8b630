// Times at the offset of the cluster's business days.

export const DAY_MS = 86_400_000;

let offset = '+08:00';

/** Called at sign-in, before a page shows a time. */
export function adoptOffset(dayOffset: string) {
  offset = dayOffset;
}

/** `UTC+8`, `UTC-3:30` */
export const zone = () => `UTC${offset.replace(/^(.)0/, '$1').replace(':00', '')}`;

/** A time of day on a date, in RFC 3339. */
export const timeOn = (day: string, clock: string) => `${day}T${clock}${offset}`;

const local = (at: string | number) => new Date(new Date(at).getTime() - Date.parse(startOf('1970-01-01'))).toISOString();

/** `2027-01-15` */
export const date = (at: string | number) => local(at).slice(0, 10);

/** `08:30:00` */
export const timeOfDay = (at: string | number) => local(at).slice(11, 19);

export const time = (at: string | number) => `${date(at)} ${timeOfDay(at)}`;

/** The first moment of a date, in RFC 3339. */
export const startOf = (day: string) => timeOn(day, '00:00:00');

export const plusDays = (day: string, days: number) => date(Date.parse(startOf(day)) + days * DAY_MS);

/** The dates of a month such as `2027-01`, and its bounds. */
export function monthOf(month: string): { days: string[]; since: string; until: string } {
  const days = Array.from({ length: 31 }, (_, day) => plusDays(`${month}-01`, day)).filter((day) => day.startsWith(month));
  return { days, since: startOf(`${month}-01`), until: startOf(plusDays(`${month}-01`, days.length)) };
}
