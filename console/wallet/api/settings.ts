import type { Settings } from './resources';

const WAIT_MS = 10_000;

/** What the gateway tells its wallet. If it cannot be read, there is no sign-in page and no list of banks. */
export const readSettings = (): Promise<Settings> =>
  fetch('/wallet/settings.json', { signal: AbortSignal.timeout(WAIT_MS) })
    .then((response) => response.json())
    .catch(() => ({ sign_in_url: null }));
