// The password sheet: it asks for the password or a passkey, sends one request, and follows it to its outcome.
//
// A payment is stored with its idempotency key before it is sent. Whatever interrupts it, only that request is ever sent again,
// and the account starts no other payment until the ledger has answered. A refused signature leaves the key free, so the password
// then sends the same request under it. So does a risk challenge, once the customer has seen its warning.

import { newKey, syncClock } from '../../src/api/clock';
import { Problem, idOf } from '../../src/api/http';
import { t } from '../../src/state/preferences.svelte';
import type { DeviceKey, Posted } from '../api/resources';
import { write } from '../api/write';
import { replace } from '../state/route.svelte';
import { session } from '../state/session.svelte';
import { caught } from '../text/problems';
import { type Confirmation, isSignable } from './confirmation';
import { type Entry, journal } from './journal';
import { offer } from './offer.svelte';
import { forgetOwnKey, ownKey, sign } from './passkey';
import { STOPS, readDecision } from './risk';

/** These refuse the caller before the ledger is asked, so they say nothing about an earlier attempt. */
const REFUSALS = ['UNAUTHENTICATED', 'PERMISSION_DENIED'];

/** The ledger replays a key's outcome whatever the signature, so these say that no attempt has paid. */
const BAD_SIGNATURES = ['SIGNATURE_INVALID', 'SIGNATURE_EXPIRED', 'DEVICE_KEY_NOT_FOUND'];

/** A gateway that knows no signatures misses the idempotency key. That says nothing about an attempt through another gateway. */
const isUnsupported = ({ code }: Problem) => code === 'MISSING_KEY' || code === 'LEVEL_TOO_LOW';

type Stage = 'password' | 'warning' | 'sending' | 'checking' | 'unknown' | 'done' | 'failed';

class Sheet {
  shown = $state.raw<Confirmation>();
  stage = $state<Stage>('password');
  error = $state('');
  /** The API's code for that error. */
  code = $state('');
  /** Why a risk rule has stopped it, if one has. Only the password can then confirm it. */
  reason = $state('');
  posted = $state.raw<Posted>();
  /** Whether it shows a payment from before a reload, or from another tab. */
  isResumed = $state(false);
  /** Whether a payment with an unknown outcome was put aside. */
  isWaiting = $state(false);
  /** Whether it asks for the password although there is a passkey. */
  usesPassword = $state(false);
  /** Set while the device asks the customer. */
  prompt = $state.raw<AbortController>();
  isBusy = $derived(this.stage === 'sending' || this.stage === 'checking');

  /** Grows when the customer changes, so that late answers do not reach the next one. */
  #epoch = 0;

  open(confirmation: Confirmation) {
    if (this.shown || this.resume()) return;
    [this.shown, this.stage, this.error, this.isResumed, this.usesPassword, this.reason] = [confirmation, 'password', '', false, false, ''];
  }

  /** Starts afresh for the session's account. */
  reset() {
    this.#epoch++;
    this.#endPrompt();
    offer.close();
    [this.shown, this.posted, this.isWaiting] = [undefined, undefined, false];
    if (session.account) this.resume();
  }

  /** Looks for the outcome of the stored payment. False if there is none. */
  resume(): boolean {
    const entry = journal.pending(session.account) ?? journal.unseen(session.account);
    this.isWaiting = false;
    if (!entry) return false;
    [this.shown, this.stage, this.error, this.isResumed, this.reason] = [entry, 'checking', '', true, ''];
    void this.#send(entry, entry.body, true);
    return true;
  }

  /** `keys` are the wallet's device keys, if they could be read. */
  async submit(password: string, keys?: DeviceKey[]) {
    if (!this.shown || this.stage !== 'password') return;
    const [{ account }, epoch] = [session, this.#epoch];
    const entry = { ...this.shown, key: this.shown.key ?? newKey() };
    [this.stage, this.error] = ['sending', ''];
    const offersPasskey = keys && entry.amount && !this.reason && isSignable(entry) && !entry.path.includes('/closure:') && (await offer.isDue(keys));
    if (epoch !== this.#epoch) return;
    try {
      if (entry.authorized) await write(`${account}/authorizations`, { password, payments: [entry.authorized] });
      if (entry.password === 'check') await write(`${account}/password:check`, { password });
    } catch (error) {
      if (epoch === this.#epoch) this.#fail(error);
      return;
    }
    if (epoch !== this.#epoch) return;
    const isPaid = await this.#begin(entry, entry.password && entry.password !== 'check' ? { ...entry.body, password } : entry.body);
    if (isPaid && offersPasskey) offer.open(password, ownKey(keys));
  }

  async submitSigned(key: DeviceKey) {
    if (!this.shown || this.stage !== 'password' || this.prompt) return;
    const entry: Entry = { ...this.shown, key: this.shown.key ?? newKey() };
    const { signal } = (this.prompt = new AbortController());
    let failure = t('The passkey did not confirm it. Enter your password.', '通行密钥未确认，请输入支付密码。');
    try {
      entry.signed = await sign(key, entry, signal);
    } catch (error) {
      failure = caught(error);
    }
    if (signal.aborted) return;
    if (!entry.signed) return this.choose(true, failure);
    [this.prompt, this.stage, this.error] = [undefined, 'sending', ''];
    await this.#begin(entry, entry.body);
  }

  /** Switches between the password and the passkey. */
  choose(usesPassword: boolean, error = '') {
    this.#endPrompt();
    [this.stage, this.usesPassword, this.error] = ['password', usesPassword, error];
  }

  /** Asks again after the attempts have run out. Another tab may have ended the entry, so it is not read anew. */
  checkAgain() {
    const entry = this.shown as Entry;
    this.stage = 'checking';
    void this.#send(entry, entry.body, true);
  }

  close() {
    if (!this.shown || this.isBusy) return;
    const { next } = this.shown;
    this.#endPrompt();
    this.shown = undefined;
    this.isWaiting = this.stage === 'unknown';
    if (this.stage !== 'unknown') journal.seen(session.account);
    if (this.stage === 'done' && next) replace(next.replace('{id}', idOf(this.posted?.resource ?? '')));
  }

  #endPrompt() {
    this.prompt?.abort();
    this.prompt = undefined;
  }

  async #begin(entry: Entry, body: object): Promise<boolean> {
    // Another tab may have begun a payment meanwhile.
    if (this.resume()) return false;
    if (entry.amount) journal.begin(session.account, entry);
    return this.#send(entry, body, false);
  }

  /** True if it has succeeded for the customer who is signed in. */
  async #send(entry: Entry, body: object, mayBeApplied: boolean): Promise<boolean> {
    const [{ account }, epoch] = [session, this.#epoch];
    const onRetry = ({ isUnknown }: Problem) => {
      mayBeApplied ||= isUnknown;
      if (mayBeApplied && epoch === this.#epoch) this.stage = 'checking';
    };
    try {
      const posted = await write(entry.path, body, entry.signed ?? entry.key, onRetry);
      if (entry.amount) journal.end(account, entry, true);
      if (epoch !== this.#epoch) return false;
      [this.posted, this.stage] = [posted, 'done'];
      if (!entry.amount || entry.skipsReceipt) this.close();
      return true;
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      const isTooNew = entry.signed && isUnsupported(error);
      const isUnknown = entry.amount && (error.isUnknown || (mayBeApplied && (error.isOpen || isTooNew || REFUSALS.includes(error.code))));
      if (!isUnknown) journal.end(account, entry, false);
      if (epoch !== this.#epoch) return false;
      if (isUnknown) [this.shown, this.stage] = [entry, 'unknown'];
      else if (isTooNew || BAD_SIGNATURES.includes(error.code)) this.#fallBack(entry, error);
      else if (error.code in STOPS) await this.#stop(entry, error);
      else this.#fail(error);
      return false;
    }
  }

  #fallBack(entry: Entry, error: Problem) {
    syncClock();
    if (error.code === 'DEVICE_KEY_NOT_FOUND') forgetOwnKey();
    this.shown = { ...entry, signed: undefined } as Entry;
    this.choose(true, BAD_SIGNATURES.includes(error.code) ? caught(error) : t('Passkeys do not work at present. Enter your password.', '通行密钥暂不可用，请输入支付密码。'));
  }

  async #stop(entry: Entry, error: Problem) {
    const epoch = this.#epoch;
    const { reason = '', amount } = await readDecision(error.code, entry.key);
    if (epoch !== this.#epoch) return;
    this.reason = reason;
    // Only a new authorization answers a challenge.
    const authorized = entry.authorized ?? (entry.laterPayee && amount && { payee: entry.laterPayee, amount });
    if (error.code !== 'RISK_CHALLENGED' || !reason || !authorized) return this.#fail(error);
    [this.shown, this.stage] = [{ ...entry, authorized, signed: undefined } as Entry, 'warning'];
  }

  #fail(error: unknown) {
    this.error = caught(error);
    this.code = error instanceof Problem ? error.code : '';
    this.stage = this.code === 'PASSWORD_WRONG' ? 'password' : 'failed';
  }
}

export const sheet = new Sheet();
