// Who is signed in. The API key is kept for this tab only, and is sent only to the gateway.

import { syncClock } from '../api/clock';
import { Problem, credentials, get } from '../api/http';
import type { Caller } from '../api/resources';
import { adoptOffset } from '../text/time';

class Session {
  caller = $state<Caller>();
  /** Why there is no caller, once the gateway has been asked. */
  problem = $state<Problem>();

  isOperator = $derived(this.caller?.scope === 'admin');
  canLend = $derived(this.isOperator || this.caller?.scope === 'lender');
  canWrite = $derived(this.isOperator || this.caller?.scope === 'tenant');

  /** An empty key is enough for a gateway without keys. Only an operator can name a tenant. */
  async signIn(apiKey: string, tenant = '') {
    this.caller = undefined;
    Object.assign(credentials, { apiKey, tenant });
    try {
      this.caller = await get<Caller>('caller');
      adoptOffset(this.caller.day_offset);
      syncClock();
      this.problem = undefined;
      sessionStorage.setItem('apiKey', apiKey);
      sessionStorage.setItem('tenant', tenant);
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      this.problem = error;
    }
  }

  resume() {
    return this.signIn(sessionStorage.getItem('apiKey') ?? '', sessionStorage.getItem('tenant') ?? '');
  }

  actFor(tenant: number) {
    return this.signIn(credentials.apiKey, tenant ? String(tenant) : '');
  }

  signOut() {
    sessionStorage.clear();
    Object.assign(credentials, { apiKey: '', tenant: '' });
    this.caller = undefined;
    this.problem = new Problem({ code: 'UNAUTHENTICATED', detail: '' });
  }
}

export const session = new Session();

credentials.onRefused = () => session.signOut();
