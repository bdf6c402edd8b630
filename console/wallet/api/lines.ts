import { session } from '../state/session.svelte';
import type { CreditLine } from './resources';

/** Whether a line lends. Arrears on any of the wallet's lines stop them all. */
export const lends = (line: CreditLine, all: CreditLine[] = []) => line.state === 'active' && !all.some((each) => each.state === 'suspended' || each.past_due.amount || each.written_off.amount);

/** Reads a route's id for a bill, plan or activity, such as `pay-later.3`. A product's name may have dots. */
export function splitLineId(id: string) {
  const [, product = id, part = ''] = /^(.+)\.([^.]+)$/.exec(id) ?? [];
  return { product, part, line: `${session.account}/credit-lines/${product}` };
}
