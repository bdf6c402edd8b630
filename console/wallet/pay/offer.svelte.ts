// The offer of a passkey that follows a payment by password. Enrolling needs that password, so it is kept in memory for a short time.

import type { DeviceKey } from '../api/resources';
import { write } from '../api/write';
import { session } from '../state/session.svelte';
import { KEYS_MAX, createKey, isSupported, ownKey } from './passkey';

/** Someone who finds the phone later must not be able to enrol a key. */
const KEPT_MS = 120_000;
const QUIET_MS = 30 * 86_400_000;

const item = () => `wallet.passkey-declined.${session.account}`;

class Offer {
  stage = $state<'none' | 'open' | 'enrolled'>('none');
  #password = '';
  #timer?: number;

  /** Whether this browser could have a passkey, and the customer has not declined one lately. */
  async isDue(keys: DeviceKey[] = []): Promise<boolean> {
    return !ownKey(keys) && keys.length < KEYS_MAX && Date.now() - Number(localStorage.getItem(item())) > QUIET_MS && isSupported();
  }

  open(password: string) {
    this.close();
    [this.stage, this.#password, this.#timer] = ['open', password, setTimeout(() => this.close(), KEPT_MS)];
  }

  async accept() {
    const [{ account }, password] = [session, this.#password];
    const key = await createKey();
    if (session.account !== account) return;
    await write(`${account}/device-keys`, { ...key, password });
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
