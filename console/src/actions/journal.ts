// The writes that have no final outcome yet. Each is in local storage from before it is sent, so it outlasts a reload and a sign-out.

import { type Write, credentials } from '../api/http';
import { parse, stringify } from '../api/json';
import { t } from '../state/preferences.svelte';
import { session } from '../state/session.svelte';
import { InputError } from './action.svelte';

/** Each tenant's limit. Beyond it a write is refused, because a forgotten key could pay twice. */
const ENTRIES_MAX = 20;

export interface Entry extends Write {
  /** Its name in the storage. Each entry has an item of its own, so that tabs do not overwrite each other's. */
  item: string;
  title: string;
  command: string;
  reason: string;
}

const prefix = () => `unsettled.${credentials.tenant || session.caller?.tenant}.`;

function entries(): Entry[] {
  const items = Object.keys(localStorage).filter((item) => item.startsWith(prefix()));
  return items.flatMap((item) => (parse(localStorage.getItem(item) ?? 'null') as Entry | null) ?? []);
}

/** Returns the item. It refuses a write that repeats an unsettled one. */
function begin(entry: Omit<Entry, 'item'>): string {
  const all = entries();
  if (all.some(({ path, body }) => path === entry.path && stringify(body) === stringify(entry.body))) {
    throw new InputError(t('The same request may have taken effect already, so nothing was sent. Cancel, and resume it.', '相同的请求可能已生效，本次未提交。请取消后继续原操作。'));
  }
  if (all.length >= ENTRIES_MAX) {
    throw new InputError(t(`${ENTRIES_MAX} requests have no outcome, so nothing was sent. Cancel, and resume them.`, `已有 ${ENTRIES_MAX} 个请求尚无结果，本次未提交。请取消后继续这些操作。`));
  }
  const item = `${prefix()}${entry.key}.${entry.path}`;
  localStorage.setItem(item, stringify({ ...entry, item }));
  return item;
}

export const journal = { entries, begin, end: (item: string) => localStorage.removeItem(item) };
