// examples/shop.py, against the demo.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createHmac, randomUUID } from 'node:crypto';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { browser } from '../support/browser.js';
import { api, fen, open, origin } from '../support/demo.js';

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
  const { secret: session } = await api(`${customer}/sessions`, {});
  const asCustomer = async (path, body) => {
    const headers = { Authorization: `Bearer ${session}`, 'Content-Type': 'application/json', 'Idempotency-Key': randomUUID() };
    const response = await fetch(`${origin}/v1/${path}`, { headers, ...(body && { method: 'POST', body: JSON.stringify(body) }) });
    assert(response.ok, await response.clone().text());
    return response.json();
  };
  // The webhook is held back, so that the customer returns first.
  const { url } = await api(`${merchant}/endpoint`);
  await api(`${merchant}/endpoint:stop`, {});

  const page = await browser.newPage({ viewport: { width: 375, height: 740 }, locale: 'en-US' });
  context.after(() => page.close());
  await page.goto(shop);
  await page.getByRole('button', { name: 'Buy for ¥88.00' }).click();
  await page.waitForURL(`${origin}/wallet#/checkout/**`);
  const charge = `charges/${/chg_\w+/.exec(page.url())[0]}`;
  const { amount, return_url } = await asCustomer(`${charge}/checkout`);
  await asCustomer(`${customer}/authorizations`, { password: PASSWORD, payments: [{ payee: charge, amount }] });
  await asCustomer(`${customer}:pay`, { payee: charge, amount });
  await page.goto(return_url);
  await page.getByRole('heading', { name: 'Waiting for the payment' }).waitFor();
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
  await page.getByRole('heading', { name: 'Paid' }).waitFor();
});
