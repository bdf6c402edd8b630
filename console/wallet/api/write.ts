// Writes that are repeated under one idempotency key until the gateway gives a final answer.

import { newKey } from '../../src/api/clock';
import { Problem, type Signed, post } from '../../src/api/http';
import { changes } from '../../src/state/changes.svelte';
import { session } from '../state/session.svelte';
import type { Posted } from './resources';

/** The pauses between attempts. They add up to about half a minute, which outlasts an election or a gateway's restart. */
const PAUSES_MS = [500, 1000, 1000, 2000, 2000, 3000, 3000, 5000, 5000, 5000];

/** `onRetry` hears of each failure that is followed by another attempt. The last failure is thrown. */
export async function write<T = Posted>(path: string, body: object = {}, key: string | Signed = newKey(), onRetry?: (problem: Problem) => void): Promise<T> {
  const { account, currency } = session;
  for (let attempt = 0; ; attempt++) {
    try {
      const answer = await post<T>(path, body, key, currency);
      // Queries reload after the caller has had its turn, which may leave a screen whose object is gone.
      setTimeout(() => changes.count++);
      return answer;
    } catch (error) {
      const pause = PAUSES_MS[attempt];
      // A risk hold lasts far longer than these pauses.
      if (!(error instanceof Problem && error.isOpen) || error.code === 'RISK_HELD' || !pause) throw error;
      onRetry?.(error);
      await new Promise((resume) => setTimeout(resume, pause));
      // Another customer's session must not carry this request.
      if (session.account !== account) throw error;
    }
  }
}
