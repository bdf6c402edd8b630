// The ledger's time, and the idempotency keys that carry it. A device's own clock may be wrong.

import { get } from './http';
import type { Clock } from './resources';

/** How far the ledger's clock is ahead of this device's. A test clock jumps, so its lead is not kept. */
let leadMs: number | undefined;

export async function logTime(): Promise<number> {
  if (leadMs !== undefined) return Date.now() + leadMs;
  const { time, is_test_clock } = await get<Clock>('clock');
  if (!is_test_clock) leadMs = Date.parse(time) - Date.now();
  return Date.parse(time);
}

/** Measures the lead again. Keys have no time until that succeeds. */
export function syncClock() {
  leadMs = undefined;
  logTime().catch(() => {});
}

export const randomHex = (digits: number) => Array.from(crypto.getRandomValues(new Uint8Array(digits)), (byte) => (byte % 16).toString(16)).join('');

/** A UUIDv7 if the ledger's time is known. */
export function newKey(): string {
  if (leadMs === undefined) return `web-${randomHex(24)}`;
  return `${(Date.now() + leadMs).toString(16).padStart(12, '0')}7${randomHex(3)}8${randomHex(15)}`;
}
