// The case behind an item of a lender's work list. It can still be read after it has left the list.

import { get } from './http';
import type { CreditActivity, CreditApplication, CreditLine, Incident, Page, Score } from './resources';

const LINE = String.raw`credit-lines/(?!\.+(/|$))[\w.-]+`;

/** What each list's items name, below their account. */
const NAMES = {
  application: String.raw`credit-applications/\w+`,
  overdue: LINE,
  dispute: String.raw`${LINE}/activities/[\w-]+`,
  restructuring: LINE,
  appeal: String.raw`score/incidents/\d+`,
  recovery: LINE,
};

export type CaseKind = keyof typeof NAMES;

export interface Case {
  kind: CaseKind;
  name: string;
  account: string;
  isOpen: boolean;
  application?: CreditApplication;
  incident?: Incident;
  line?: CreditLine;
  purchase?: CreditActivity;
  /** The name of the line's newest activity, which each correction changes. */
  newestActivity?: string;
}

/** A case's address can be typed, and its name becomes part of API paths. */
export const namesCase = (kind: string, name: string): kind is CaseKind =>
  Object.hasOwn(NAMES, kind) && new RegExp(String.raw`^accounts/\w+/${NAMES[kind as CaseKind]}$`).test(name);

export async function readCase(kind: CaseKind, name: string): Promise<Case> {
  const account = name.split('/', 2).join('/');
  const item = { kind, name, account };
  if (kind === 'application') {
    const application = await get<CreditApplication>(name);
    return { ...item, application, isOpen: application.state === 'referred' };
  }
  if (kind === 'appeal') {
    const incident = (await get<Score>(`${account}/score`)).incidents.find((each) => each.name === name);
    const line = incident?.kind === 'default' && namesCase('overdue', incident.source) ? await get<CreditLine>(incident.source) : undefined;
    return { ...item, incident, line, isOpen: ['submitted', 'reviewing'].includes(incident?.appeal?.state ?? '') };
  }
  const lineName = name.split('/', 4).join('/');
  // Read first, so that the figures are at least as new as the activity.
  const newestActivity = (await get<Page<CreditActivity>>(`${lineName}/activities?limit=1`)).data[0]?.name;
  const line = await get<CreditLine>(lineName);
  const waiting = {
    overdue: line.past_due.amount,
    dispute: line.disputes?.some(({ purchase }) => purchase === name),
    restructuring: line.restructuring_request,
    recovery: line.written_off.amount,
  };
  return { ...item, line, newestActivity, purchase: kind === 'dispute' ? await get<CreditActivity>(name) : undefined, isOpen: Boolean(waiting[kind]) };
}
