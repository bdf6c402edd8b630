// The browser tests, in order, against one demo and one Chromium. To run some: node --test-name-pattern=TEXT tests/main.js

import { after } from 'node:test';
import { browser } from './support/browser.js';
import { stopAll } from './support/demo.js';
import './pages/cluster.js';
import './pages/accounts.js';
import './pages/payments.js';
import './pages/envelopes.js';
import './pages/credit.js';
import './pages/score.js';
import './pages/lending.js';
import './pages/webhooks.js';
import './pages/keys.js';
import './pages/interrupted.js';
import './pages/results.js';
import './pages/busy.js';
import './pages/faults.js';

after(async () => {
  await browser.close();
  await stopAll();
});
