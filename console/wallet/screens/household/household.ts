// The wallet's bill links, with their unpaid bills.

import { t } from '../../../src/state/preferences.svelte';
import { query } from '../../../src/state/query.svelte';
import { money } from '../../../src/text/money';
import type { Household, Money } from '../../api/resources';
import { session } from '../../state/session.svelte';

/** A mandate pays a moment after it is given. */
const POLL_MS = 2000;

export const readHousehold = () => query<Household>(() => `${session.account}/household`, POLL_MS);

export const monthly = (cap: Money) => t(`up to ${money(cap)} a month`, `每月最多 ${money(cap)}`);
