// The password sheet: it asks for the password, sends one request, and follows it to its outcome.
//
// A payment is stored with its idempotency key before it is sent. Whatever interrupts it, only that request is ever sent again,
// and the account starts no other payment until the ledger has answered.

import { Problem, idOf } from '../../src/api/http';
import type { Posted } from '../api/resources';
import { newKey, write } from '../api/write';
import { replace } from '../state/route.svelte';
import { session } from '../state/session.svelte';
import { caught } from '../text/problems';
import type { Confirmation } from './confirmation';
import { type Entry, journal } from './journal';

/** These refuse the caller before the ledger is asked, so they say nothing about an earlier attempt. */
const REFUSALS = ['UNAUTHENTICATED', 'PERMISSION_DENIED'];

type Stage = 'password' | 'sending' | 'checking' | 'unknown' | 'done' | 'failed';

class Sheet {
  shown = $state.raw<Confirmation>();
  stage = $state<Stage>('password');
  error = $state('');
  /** The API's code for that error. */
  code = $state('');
  posted = $state.raw<Posted>();
  /** Whether it shows a payment from before a reload, or from another tab. */
  isResumed = $state(false);
  /** Whether a payment with an unknown outcome was put aside. */
  isWaiting = $state(false);
  isBusy = $derived(this.stage === 'sending' || this.stage === 'checking');

  /** Grows when the customer changes, so that late answers do not reach the next one. */
  #epoch = 0;

  open(confirmation: Confirmation) {
    if (this.shown || this.resume()) return;
    [this.shown, this.stage, this.error, this.isResumed] = [confirmation, 'password', '', false];
  }

  /** Starts afresh for the session's account. */
  reset() {
    this.#epoch++;
    [this.shown, this.posted, this.isWaiting] = [undefined, undefined, false];
    if (session.account) this.resume();
  }

  /** Looks for the outcome of the stored payment. False if there is none. */
  resume(): boolean {
    const entry = journal.pending(session.account) ?? journal.unseen(session.account);
    this.isWaiting = false;
    if (!entry) return false;
    [this.shown, this.stage, this.error, this.isResumed] = [entry, 'checking', '', true];
    void this.#send(entry, entry.body, true);
    return true;
  }

  async submit(password: string) {
    if (!this.shown || this.stage !== 'password') return;
    const [{ account }, epoch] = [session, this.#epoch];
    const entry = { ...this.shown, key: this.shown.key ?? newKey() };
    [this.stage, this.error] = ['sending', ''];
    try {
      if (entry.authorized) await write(`${account}/authorizations`, { password, payments: [entry.authorized] });
      if (entry.password === 'check') await write(`${account}/password:check`, { password });
    } catch (error) {
      if (epoch === this.#epoch) this.#fail(error);
      return;
    }
    // Another tab may have begun a payment meanwhile.
    if (epoch !== this.#epoch || this.resume()) return;
    if (entry.amount) journal.begin(account, entry);
    await this.#send(entry, entry.password === 'field' ? { ...entry.body, password } : entry.body, false);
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
    this.shown = undefined;
    this.isWaiting = this.stage === 'unknown';
    if (this.stage !== 'unknown') journal.seen(session.account);
    if (this.stage === 'done' && next) replace(next.replace('{id}', idOf(this.posted?.resource ?? '')));
  }

  async #send(entry: Entry, body: object, mayBeApplied: boolean) {
    const [{ account }, epoch] = [session, this.#epoch];
    const onRetry = ({ isUnknown }: Problem) => {
      mayBeApplied ||= isUnknown;
      if (mayBeApplied && epoch === this.#epoch) this.stage = 'checking';
    };
    try {
      const posted = await write(entry.path, body, entry.key, onRetry);
      if (entry.amount) journal.end(account, entry, true);
      if (epoch !== this.#epoch) return;
      [this.posted, this.stage] = [posted, 'done'];
      if (!entry.amount || entry.skipsReceipt) this.close();
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      const isUnknown = entry.amount && (error.isUnknown || (mayBeApplied && (error.isOpen || REFUSALS.includes(error.code))));
      if (!isUnknown) journal.end(account, entry, false);
      if (epoch !== this.#epoch) return;
      if (isUnknown) [this.shown, this.stage] = [entry, 'unknown'];
      else this.#fail(error);
    }
  }

  #fail(error: unknown) {
    this.error = caught(error);
    this.code = error instanceof Problem ? error.code : '';
    this.stage = this.code === 'PASSWORD_WRONG' ? 'password' : 'failed';
  }
}

export const sheet = new Sheet();
