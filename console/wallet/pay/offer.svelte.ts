// The offer of a passkey that follows a payment by password. Enrolling needs that password, so it is kept in memory for a short time.
//
// A restore of the ledger pauses every passkey. The offer is then to resume this browser's, which signs a check of that password.

import { newKey } from '../../src/api/clock';
import { t } from '../../src/state/preferences.svelte';
import type { DeviceKey } from '../api/resources';
import { write } from '../api/write';
import { session } from '../state/session.svelte';
import { Mistake } from '../text/problems';
import { KEYS_MAX, createKey, isSupported, ownKey, sign } from './passkey';

/** Someone who finds the phone later must not be able to enrol a key. */
const KEPT_MS = 120_000;
const QUIET_MS = 30 * 86_400_000;

const item = () => `wallet.passkey-declined.${session.account}`;

async function enrolling(password: string) {
  const path = `${session.account}/device-keys`;
  return { path, body: { ...(await createKey()), password }, key: newKey() };
}

async function resuming(paused: DeviceKey, password: string) {
  const request = { path: `${session.account}/password:check`, body: { password }, key: newKey() };
  const signed = await sign(paused, request);
  if (!signed) throw new Mistake(t('The passkey did not confirm it. Your password still works.', '通行密钥未确认，仍可使用支付密码。'));
  return { ...request, key: signed };
}

class Offer {
  stage = $state<'none' | 'open' | 'enrolled'>('none');
  /** The passkey to resume, if the offer is not of a new one. */
  paused = $state.raw<DeviceKey>();
  #password = '';
  #timer?: number;

  /** Whether this browser's passkey is paused, or it could have one and the customer has not declined that lately. */
  async isDue(keys: DeviceKey[] = []): Promise<boolean> {
    const own = ownKey(keys);
    if (own) return Boolean(own.needs_confirmation);
    return keys.length < KEYS_MAX && Date.now() - Number(localStorage.getItem(item())) > QUIET_MS && isSupported();
  }

  open(password: string, paused?: DeviceKey) {
    this.close();
    this.paused = paused;
    [this.stage, this.#password, this.#timer] = ['open', password, setTimeout(() => this.close(), KEPT_MS)];
  }

  async accept() {
    const [{ account }, password] = [session, this.#password];
    const { path, body, key } = this.paused ? await resuming(this.paused, password) : await enrolling(password);
    if (session.account !== account) return;
    await write(path, body, key);
    if (this.stage === 'open') [this.stage, this.#password] = ['enrolled', ''];
  }

  decline() {
    localStorage.setItem(item(), String(Date.now()));
    this.close();
  }

  close() {
    clearTimeout(this.#timer);
    [this.stage, this.#password] = ['none', ''];
  }
}

export const offer = new Offer();
