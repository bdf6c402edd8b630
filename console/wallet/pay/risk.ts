// Why a risk rule has stopped a payment, in words for its payer.

import { Problem } from '../../src/api/http';
import { t } from '../../src/state/preferences.svelte';
import type { RiskDecision } from '../api/resources';
import { readSecurity } from '../api/security';

/** The errors of a stopped payment, and their verdicts in the security status. */
export const STOPS: Record<string, string> = { RISK_CHALLENGED: 'challenged', RISK_HELD: 'held', RISK_DENIED: 'denied' };

const REASONS: Record<string, [english: string, chinese: string]> = {
  reported_payee: ['A payment to this payee was reported as fraud.', '该收款方曾被举报涉嫌诈骗。'],
  new_device: ['This payment is unusual, and comes from a device that was added recently.', '这笔交易较为异常，且来自最近添加的设备。'],
  unusual_amount: ['This amount is unusually large.', '这笔交易的金额异常大。'],
  frequency: ['You have paid a lot in a short time.', '你在短时间内付款较多。'],
};

export const reasonText = (reason: string) => t(...(REASONS[reason] ?? ['This payment looks unusual.', '这笔交易存在异常。']));

/** The decision behind an error. It has no reason if the tenant's own engine has made it, and the password then does not answer it. */
export async function readDecision(code: string, key: string): Promise<Partial<RiskDecision>> {
  try {
    const decisions = (await readSecurity()).risk_decisions.filter(({ verdict }) => verdict === STOPS[code]);
    // Only a key that is a UUIDv7 appears as it was sent.
    return decisions.find(({ subject }) => subject === `requests/${key}`) ?? decisions[0] ?? {};
  } catch (error) {
    if (error instanceof Problem) return { reason: 'other' };
    throw error;
  }
}
