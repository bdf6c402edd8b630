// examples/shop.py, against the demo.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createHmac } from 'node:crypto';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { WAIT_MS, browser } from '../support/browser.js';
import { api, fen, open, origin } from '../support/demo.js';
import { Phone } from '../support/phone.js';

const PASSWORD = '246810';

async function startShop(context, key) {
  const file = fileURLToPath(new URL('../../../examples/shop.py', import.meta.url));
  const shop = spawn('python3', [file, '0'], { env: { ...process.env, MERCHANT_KEY: key, PAYCORE_URL: origin } });
  context.after(() => shop.kill());
  let errors = '';
  shop.stderr.on('data', (text) => (errors += text));
  for await (const line of createInterface(shop.stdout)) return /http:\S+\d/.exec(line)[0];
  throw new Error(`the shop ended: ${errors}`);
}

test('Shop: an order is paid by the webhook, and not by the return or a forgery', async (context) => {
  const merchant = await open('acc_teashop');
  const shop = await startShop(context, (await api(`${merchant}/merchant-keys`, {})).secret);
  const { resource: customer } = await api('accounts', { currency_code: 'CNY', opening_balance: fen(10_000), is_protected: true });
  await api(`${customer}/password:set`, { new_password: PASSWORD });
  const { wallet_url } = await api(`${customer}/sessions`, {});
  // The webhook is held back, so that the customer returns first.
  const { url } = await api(`${merchant}/endpoint`);
  await api(`${merchant}/endpoint:stop`, {});

  const page = await browser.newPage({ viewport: { width: 375, height: 740 }, locale: 'en-US' });
  context.after(() => page.close());
  page.setDefaultTimeout(WAIT_MS);
  const phone = new Phone(page);
  await page.goto(new URL(wallet_url, origin).href);
  await phone.sees('¥100.00');
  await page.goto(shop);
  await phone.tap('Buy for ¥88.00', 'Pay ¥88.00');
  await phone.type(/¥88\.00 .* From Balance/, PASSWORD);
  await phone.submit();
  await phone.closeReceipt();
  await page.getByRole('heading', { name: 'Waiting for the payment' }).waitFor();
  const charge = `charges/${new URL(page.url()).searchParams.get('charge')}`;
  assert.equal((await api(charge)).state, 'paid');

  const body = JSON.stringify({ type: 'paycore.charge.paid.v1', subject: charge });
  const [secret] = (await api(`${merchant}/endpoint/secret`)).signing_secrets;
  const now = Math.floor(Date.now() / 1000);
  for (const [key, time] of [['another key', now], [Buffer.from(secret.slice('whsec_'.length), 'base64'), now - 600]]) {
    const signature = createHmac('sha256', key).update(`evt_1.${time}.${body}`).digest('base64');
    const headers = { 'webhook-id': 'evt_1', 'webhook-timestamp': time, 'webhook-signature': `v1,${signature}` };
    assert.equal((await fetch(url, { method: 'POST', headers, body })).status, 401);
  }
  assert.match(await (await fetch(page.url())).text(), /Waiting for the payment/);

  await api(`${merchant}/endpoint:set`, { url, without_postings: true });
  await page.getByRole('heading', { name: 'Paid', exact: true }).waitFor();
});
