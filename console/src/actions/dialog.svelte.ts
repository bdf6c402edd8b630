// One idempotency key stands for one intent. While its outcome is open, the values are locked and the same key is sent again,
// also after the dialog was closed or the page reloaded. After a final error, the next attempt gets a new key. An action with a lock
// takes the first key of its sequence that the ledger has not used.

import { newKey } from '../api/clock';
import { Problem, type Write, credentials, post, writes } from '../api/http';
import { changes } from '../state/changes.svelte';
import { t } from '../state/preferences.svelte';
import { type Action, InputError, NextStep, type Outcome, Report, quote } from './action.svelte';
import { type Entry, journal } from './journal';

/** The gateway gives these without asking the ledger, so they say nothing about an earlier attempt. */
const INCONCLUSIVE = ['ALIAS_NOT_FOUND', 'LEVEL_TOO_LOW', 'NOT_CONFIGURED', 'PERMISSION_DENIED', 'RISK_CHALLENGED', 'UNAUTHENTICATED'];

const defaultsOf = ({ fields }: Action) =>
  Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, field.value ?? field.choices?.[0]?.[0] ?? '']));

export class Intent {
  action: Action;
  typed = $state<Record<string, string>>({});
  values = $derived(Object.fromEntries(Object.entries(this.typed).map(([name, value]) => [name, String(value ?? '').trim()])));
  /** For the audit log. It stays the same through the steps. */
  reason = $state('');
  key = $state('');
  isSending = $state(false);
  /** Whether the request was sent and has no final outcome. */
  isOpen = $state(false);
  /** Whether an earlier step has taken effect. */
  isPartlyDone = $state(false);
  problem = $state<Problem>();
  outcome = $state<Outcome>();
  /** The journal's item for the open request. */
  item?: string;
  #mayBeApplied = false;
  /** How many keys of the action's lock are known to be used. */
  #usedKeys = 0;

  constructor(action: Action) {
    this.action = $state.raw(action);
    this.typed = defaultsOf(action);
    this.#renewKey();
  }

  /** Continues a request of an earlier page or of another tab. */
  static of({ item, title, command, reason, path, body, key, currency }: Entry) {
    const intent = new Intent({
      title,
      isPrivileged: false,
      fields: {},
      command: () => command,
      // Only the action's own form can check it for a new key.
      check: () => Promise.reject(new InputError(t('This request has ended. Cancel, and start again.', '该请求已结束。请取消后重新发起。'))),
      run: () => post(path, body, key, currency),
    });
    [intent.item, intent.key, intent.reason, intent.isOpen, intent.#mayBeApplied] = [item, key, reason, true, true];
    return intent;
  }

  /** An action with a `reason` field of its own, such as a refund, gives that one to the audit log too. */
  get asksReason() {
    return (this.action.isPrivileged ?? Boolean(credentials.tenant)) && !('reason' in this.action.fields);
  }

  get command() {
    const [line, reason] = [this.action.command(this.values, this.key), this.asksReason && this.reason.trim()];
    return reason ? `${line} --reason=${quote(reason)}` : line;
  }

  async send() {
    this.isSending = true;
    this.problem = undefined;
    try {
      let result = await this.#runStep();
      while (result instanceof NextStep) {
        [this.action, this.typed, this.isPartlyDone] = [result.action, defaultsOf(result.action), true];
        result = await this.#runStep();
      }
      this.outcome = result instanceof Report ? result.outcome : {};
    } catch (error) {
      if (error instanceof InputError) this.problem = new Problem({ code: '', detail: error.message });
      else if (error instanceof Problem) this.problem = error;
      else throw error;
    } finally {
      this.isSending = false;
      changes.count++;
    }
  }

  async #runStep(): Promise<unknown> {
    if (!this.isOpen) await this.action.check?.(this.values);
    this.isOpen = true;
    credentials.reason = this.values['reason'] ?? this.reason.trim();
    writes.before = (write) => this.#record(write);
    try {
      const result = await this.action.run(this.values, this.key, this.#mayBeApplied);
      this.#renewKey();
      return result;
    } catch (error) {
      if (this.action.lock && error instanceof Problem && (error.code === 'KEY_REUSED' || error.isReplayed)) {
        // The check tells whether the request that used this key has changed anything.
        this.#usedKeys++;
        this.#renewKey();
        return await this.#runStep();
      }
      if (error instanceof Problem && error.isUnknown) this.#mayBeApplied = true;
      if (error instanceof InputError || (error instanceof Problem && this.#isFinal(error))) this.#renewKey();
      throw error;
    } finally {
      credentials.reason = '';
      writes.before = undefined;
    }
  }

  #record(write: Write) {
    if (this.action.hasSecret || write.key !== this.key) return;
    this.item ??= journal.begin({ ...write, title: this.action.title, command: this.command, reason: credentials.reason });
  }

  #isFinal({ code, isOpen }: Problem) {
    // A challenge is answered under the same key, with a proof.
    return !isOpen && code !== 'RISK_CHALLENGED' && !(this.#mayBeApplied && INCONCLUSIVE.includes(code));
  }

  #renewKey() {
    if (this.item) journal.end(this.item);
    this.item = undefined;
    this.key = this.action.lock ? `${this.action.lock}-${this.#usedKeys}` : newKey();
    this.isOpen = this.#mayBeApplied = false;
  }
}

class Dialog {
  intent = $state<Intent>();
  /** The intents whose dialog was closed before they had an outcome. */
  unfinished = $state.raw<Intent[]>([]);
  /** What the last action did. */
  message = $state('');

  open(action: Action) {
    this.resume(new Intent(action));
  }

  resume(intent: Intent) {
    this.#forget(intent);
    [this.intent, this.message] = [intent, ''];
  }

  close(intent: Intent) {
    if (this.intent === intent) this.intent = undefined;
    if (intent.isOpen || intent.isSending) this.unfinished = [...this.unfinished, intent];
    this.recover();
  }

  /** Lists the journal's requests that this page does not know. */
  recover() {
    const known = [this.intent, ...this.unfinished].map((intent) => intent?.item);
    const others = journal.entries().filter(({ item }) => !known.includes(item));
    this.unfinished = [...this.unfinished, ...others.map(Intent.of)];
  }

  dismiss(intent: Intent) {
    if (intent.item) journal.end(intent.item);
    this.#forget(intent);
  }

  #forget(intent: Intent) {
    this.unfinished = this.unfinished.filter((other) => other !== intent);
  }

  reset() {
    [this.intent, this.unfinished, this.message] = [undefined, [], ''];
  }
}

export const dialog = new Dialog();
