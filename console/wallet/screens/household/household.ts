// The wallet's bill links, with their unpaid bills.

import { t } from '../../../src/state/preferences.svelte';
import { query } from '../../../src/state/query.svelte';
import { money } from '../../../src/text/money';
import type { Money } from '../../api/resources';
import { session } from '../../state/session.svelte';

export interface Bill { charge: string; amount: Money; due_date: string; is_overdue: boolean }
export interface BillLink {
  name: string; biller_account: string; customer_number: string; bills: Bill[]; mandate?: { name: string; payment_max: Money; expire_time: string };
}
export interface Household { links: BillLink[]; billers: { biller_account: string; kind: string }[] }

/** A mandate pays a moment after it is given. */
const POLL_MS = 2000;

export const readHousehold = () => query<Household>(() => `${session.account}/household`, POLL_MS);

export const monthly = (cap: Money) => t(`up to ${money(cap)} a month`, `每月最多 ${money(cap)}`);
