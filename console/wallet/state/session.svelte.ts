// The customer session. Its token is in local storage, so that a checkout link finds it in a new tab.

import { syncClock } from '../../src/api/clock';
import { Problem, credentials, get } from '../../src/api/http';
import { adoptOffset } from '../../src/text/time';
import type { Account, Caller, Credential } from '../api/resources';
import { journal } from '../pay/journal';

const ITEM = 'wallet.session';

class Session {
  /** `failed` means that the gateway could not be asked, and `ended` that it has refused the token. `closed` is a refusal because the wallet is closed and paid out. */
  state = $state<'loading' | 'open' | 'none' | 'ended' | 'closed' | 'failed'>('loading');
  credential = $state.raw<Credential>();
  currency = $state('CNY');
  isDemo = $state(false);
  supportUrl = $state('');
  account = $derived(this.credential?.account ?? '');

  /** Takes up the stored session, unless the address has brought one. */
  start() {
    if (!credentials.apiKey) void this.resume();
  }

  signIn(token: string) {
    // Nothing but a session is stored or sent, even if a link has an API key in its place.
    if (!/^pcs_[\w.~-]+$/.test(token)) return;
    localStorage.setItem(ITEM, token);
    void this.resume();
  }

  async resume() {
    const token = localStorage.getItem(ITEM);
    if (!token) return this.forget('none');
    [credentials.apiKey, this.state, this.credential] = [token, 'loading', undefined];
    try {
      const { credential, is_demo, day_offset, support_url = '' } = await get<Caller>('caller');
      adoptOffset(day_offset);
      if (!credential) return this.forget('ended');
      syncClock();
      const { posted } = await get<Account>(credential.account);
      if (credentials.apiKey !== token) return;
      [this.credential, this.currency, this.isDemo, this.supportUrl, this.state] = [credential, posted.currency, is_demo, support_url, 'open'];
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      if (credentials.apiKey === token) this.state = 'failed';
    }
  }

  forget(state: 'none' | 'ended' | 'closed') {
    if (state === 'closed') journal.forget(this.account);
    localStorage.removeItem(ITEM);
    [credentials.apiKey, this.state, this.credential] = ['', state, undefined];
  }
}

export const session = new Session();

// A late refusal of an earlier token must not end its successor.
credentials.onRefused = (token, { metadata }) => token && token === credentials.apiKey && session.forget(metadata.cause === 'wallet_closed' ? 'closed' : 'ended');

addEventListener('storage', ({ key }) => key === ITEM && session.resume());
