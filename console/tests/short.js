// The browser tests of every CI run: paying by password and by passkey, and paying once when an answer is lost. main.js has all of them.

import { after } from 'node:test';
import { browser } from './support/browser.js';
import { stopAll } from './support/demo.js';
import './pages/accounts.js';
import './pages/interrupted.js';
import './wallet/checkout.js';
import './wallet/interrupted.js';
import './wallet/passkeys.js';

after(async () => {
  await browser.close();
  await stopAll();
});
