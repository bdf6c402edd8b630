// What the customer sees of one envelope. Opening it takes two calls: a view that any replica may answer, and the claim.

import { Problem, get, getOptional } from '../../../src/api/http';
import { Query } from '../../../src/state/query.svelte';
import type { Envelope } from '../../api/resources';
import { write } from '../../api/write';
import { session } from '../../state/session.svelte';

/** How often an envelope that waits for a bank is read. */
export const UNPAID_POLL_MS = 3000;
/** How often its sender's screen counts the shares of an open one. A receiver's screen never polls it. */
const SENDER_POLL_MS = 15_000;

const ENDS: Record<string, string> = { ENVELOPE_EMPTY: 'empty', ENVELOPE_EXPIRED: 'expired' };

const hasEnded = ({ state }: Envelope) => state !== 'unpaid' && state !== 'open';

export class EnvelopeView {
  data = $state.raw<Envelope>();
  readonly query: Query<Envelope>;
  readonly #name: string;
  readonly #account = session.account;
  #readAt = 0;

  /** Call it while a component is created. */
  constructor(id: string) {
    this.#name = `envelopes/${id}`;
    this.query = new Query(() => id, async () => (this.data && !this.#isDue(this.data) ? this.data : this.read()), UNPAID_POLL_MS);
  }

  /** Marks in this tab that a claim was acknowledged. */
  get #item() {
    return `wallet.claimed.${this.#account}.${this.#name}`;
  }

  shareIn(envelope?: Envelope) {
    return envelope?.shares.find(({ account }) => account === this.#account);
  }

  #isDue({ state, sender_account }: Envelope): boolean {
    return state === 'unpaid' || (state === 'open' && sender_account === this.#account && performance.now() - this.#readAt > SENDER_POLL_MS);
  }

  /** Whether a read misses an acknowledged claim, or something that is already shown. */
  #isBehind(read: Envelope): boolean {
    const shown = this.data ?? read;
    const missesClaim = !this.shareIn(read) && sessionStorage.getItem(this.#item) !== null;
    return missesClaim || read.shares.length < shown.shares.length || (hasEnded(shown) && !hasEnded(read));
  }

  /** A stale view may miss the envelope, its funding or a claim. Only then is the leader asked. */
  async read(): Promise<Envelope> {
    const stale = this.data?.state === 'unpaid' ? undefined : await getOptional<Envelope>(`${this.#name}?stale_ok=true`);
    const read = stale && stale.state !== 'unpaid' && !this.#isBehind(stale) ? stale : await get<Envelope>(this.#name);
    this.#readAt = performance.now();
    // A claim may have been answered meanwhile.
    return (this.data = this.data && this.#isBehind(read) ? this.data : read);
  }

  /** The answer says enough, so nothing is read after it. A second claim gets the same share, so it need not be stored. */
  async claim() {
    const account = this.#account;
    try {
      const { share_minor } = await write(`${this.#name}:claim`, { receiver_account: account });
      sessionStorage.setItem(this.#item, 'yes');
      const shown = this.data;
      if (!shown || !share_minor) return void (await this.read());
      if (this.shareIn(shown)) return;
      const shares = [...shown.shares, { account, amount: { ...shown.amount, amount: share_minor }, is_luckiest: false }];
      this.data = { ...shown, shares, state: shares.length === shown.share_count ? 'empty' : shown.state };
    } catch (error) {
      const state = error instanceof Problem && ENDS[error.code];
      if (!state || !this.data) throw error;
      this.data = { ...this.data, state };
    }
  }
}
