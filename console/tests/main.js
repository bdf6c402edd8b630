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
import './pages/trialBalance.js';
import './pages/webhooks.js';
import './pages/keys.js';
import './pages/cases.js';
import './pages/interrupted.js';
import './pages/results.js';
import './pages/busy.js';
import './pages/support.js';
import './pages/customer.js';
import './pages/phone.js';
import './pages/shop.js';
import './wallet/home.js';
import './wallet/envelopes.js';
import './wallet/cards.js';
import './wallet/credit.js';
import './wallet/score.js';
import './wallet/security.js';
import './wallet/checkout.js';
import './wallet/household.js';
import './wallet/interrupted.js';
import './wallet/passkeys.js';
import './wallet/passkeyFallback.js';
import './wallet/signatures.js';
import './wallet/handles.js';
import './wallet/offers.js';
import './wallet/closing.js';
import './wallet/reminders.js';
import './wallet/servicing.js';
import './wallet/pins.js';
import './wallet/states.js';
import './wallet/signIn.js';
import './pages/faults.js';

after(async () => {
  await browser.close();
  await stopAll();
});
