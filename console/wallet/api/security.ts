// The wallet's security status. A payment's checks read it just before the sheet needs it, so the two share one read.

import { get } from '../../src/api/http';
import { changes } from '../../src/state/changes.svelte';
import { session } from '../state/session.svelte';
import type { Security } from './resources';

/** Long enough for a quote between the checks and the sheet. */
const SHARED_MS = 2000;

let last: { status: Security; version: string; at: number } | undefined;

const version = () => `${session.account} ${changes.count}`;

export async function readSecurity(): Promise<Security> {
  const asked = version();
  const status = await get<Security>(`${session.account}/security`);
  last = { status, version: asked, at: performance.now() };
  return status;
}

export const recentSecurity = async () => (last?.version === version() && performance.now() - last.at < SHARED_MS ? last.status : readSecurity());
