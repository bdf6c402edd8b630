// What a passkey covers, and how the password takes over without paying twice.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fen } from '../support/demo.js';
import { addAuthenticator, confirm, confirmAndHold, enrol, onPasskeyPhone } from '../support/passkey.js';
import { onPhone, signedIn } from '../support/phone.js';
import { api, customer, grantCredit, merchant, service } from '../support/secure.js';

const PAY = /:pay$/;
const debitsOf = async (account) => (await api(`${account}/postings`)).data.filter(({ side }) => side === 'debit').map(({ amount }) => amount.amount / 100).reverse();
const keysOf = async (account) => (await api(`${account}/protection`)).device_keys ?? [];

async function prepare(phone, payee, amount) {
  await phone.goTo(payee.replace('accounts', '/pay'));
  await phone.fill({ Amount: amount });
  await phone.tap('Continue');
}

test('Wallet passkeys: an interrupted, cancelled, expired or removed signature pays once', async () => {
  const [me, shop] = [await customer('Lin'), await merchant('Teahouse')];
  await onPasskeyPhone(me, '/me', { refusals: [PAY, /\/authorizations$/, /envelopes$/] }, async (phone, authenticator) => {
    const { page, sheet } = phone;
    async function payByPassword(reason, signed) {
      await phone.sees(reason, sheet);
      await phone.type(/Teahouse/);
      const [request] = await Promise.all([page.waitForRequest(PAY), phone.submit()]);
      if (signed) assert.equal(request.headers()['idempotency-key'], signed.fields.idempotency_key);
      await phone.sees('Successful', sheet);
      await phone.tap('Done');
    }
    await enrol(phone);

    await prepare(phone, shop, '1');
    await confirmAndHold(phone, PAY);
    await page.reload();
    await phone.closeReceipt();

    // It was paid, and its signature has expired since.
    await prepare(phone, shop, '2');
    await (await confirmAndHold(phone, PAY)).route.fetch();
    await api('clock:advance', { duration_ms: 180_000 });
    await page.reload();
    await phone.closeReceipt();

    await prepare(phone, shop, '3');
    const expired = await confirmAndHold(phone, PAY);
    await api('clock:advance', { duration_ms: 180_000 });
    await page.reload();
    await phone.sees('Your confirmation has expired', sheet);
    await phone.audit('passkey-expired');
    await payByPassword('Your confirmation has expired', expired.signed);

    await authenticator('setUserVerified', { isUserVerified: false });
    await prepare(phone, shop, '4');
    await confirm(phone);
    await payByPassword('The passkey did not confirm it.');
    await authenticator('setUserVerified', { isUserVerified: true });

    // An envelope's key also names its order.
    await phone.goTo('/envelopes');
    await phone.fill({ Total: '5' });
    await phone.tap('Put the money in');
    const late = await confirmAndHold(phone, /envelopes$/);
    await api('clock:advance', { duration_ms: 180_000 });
    await late.route.continue();
    await phone.approve(/Your confirmation has expired/);
    await page.getByLabel('Link').waitFor();

    await prepare(phone, shop, '6');
    const removed = await confirmAndHold(phone, PAY);
    await api(`${removed.signed.fields.key}:revoke`, {});
    await removed.route.continue();
    await payByPassword('This passkey was removed.', removed.signed);
    assert.deepEqual(await debitsOf(me), [1, 2, 3, 4, 5, 6]);
  });
});

test('Wallet passkeys: one that a restore has paused asks for the password, and then signs a check of it', async () => {
  const [me, shop] = [await customer('Lin'), await merchant('Teahouse')];
  await onPasskeyPhone(me, '/me', {}, async (phone) => {
    const { page, sheet } = phone;
    await enrol(phone);
    // This cluster was never restored, so the test marks the key.
    await page.route(/\/security$/, async (route) => {
      const json = await (await route.fetch()).json();
      for (const key of json.protection.device_keys) key.needs_confirmation = true;
      await route.fulfill({ json });
    });
    await page.reload();
    await prepare(phone, shop, '1');
    await phone.type(/Teahouse/);
    await phone.submit();
    await phone.sees('Successful', sheet);
    await phone.tap('Done');
    await phone.sees('Your passkey is paused', sheet);
    const [response] = await Promise.all([page.waitForResponse(/password:check$/), phone.tap('Resume the passkey')]);
    const [{ name }] = await keysOf(me);
    assert.equal(new URLSearchParams(response.request().headers()['paycore-signature']).get('key'), name);
    assert.equal(response.status(), 200);
    await phone.sees('Your passkey is ready', sheet);
  });
});

test('Wallet passkeys: one signs each kind of payment and consent, but no mandate or higher limit', async () => {
  const [me, shop] = [await customer('Lin', grantCredit), await merchant('Teahouse')];
  await api(`${me}/score:open`, { birth_date: '1990-05-17' });
  await api(`${me}/customer:set-limit`, { day_max_minor: 2_000_000 });
  const boutique = await service('Boutique', 'use_first');
  const { resource: order } = await api('service-orders', { service: boutique, out_order_no: 'R-1', risk_fund: fen(9900), pay_later: true });
  // Closing the wallet ends the session, under the home screen's reads.
  await onPasskeyPhone(me, '/me', { refusals: [/\/v1\//] }, async (phone) => {
    await enrol(phone);
    async function signs(route, steps, hasReceipt = true) {
      await phone.goTo(route);
      await steps();
      const calls = await phone.callsOf(async () => {
        await confirm(phone);
        await (hasReceipt ? phone.closeReceipt() : phone.sheet.waitFor({ state: 'detached' }));
      });
      assert.equal(calls.filter((call) => call.startsWith('POST')).length, 1, route);
    }
    const amountFrom = (source) => async () => {
      await phone.fill({ Amount: '100' });
      await phone.choose(source);
      await phone.tap('Continue');
    };
    const printedCode = `${shop.replace('accounts', '/pay')}?scanned=1`;
    await signs('/top-up', amountFrom('Salary'));
    await signs('/withdraw', amountFrom('Salary'));
    for (const source of ['Balance', 'Salary', 'Pay Later']) await signs(printedCode, amountFrom(source));
    await signs('/line/pay-later', () => phone.tap('Repay everything', 'Continue'));
    await signs('/line-autopay/pay-later', () => phone.choose('The minimum').then(() => phone.tap('Save')), false);
    await signs(order.replace('service-orders', '/order'), () => phone.tap('Confirm the order'), false);
    await api(`${order}:complete`, { items: [{ name: 'Scarf', amount_minor: 3900 }], total_minor: 3900 });
    await signs(order.replace('service-orders', '/order'), () => phone.tap('Pay now'), false);
    await phone.sees('Finished');
    await signs(boutique.replace('services', '/authorize'), () => phone.fill({ 'At most each day': '150' }).then(() => phone.tap('Authorize')), false);
    await phone.sees('¥150.00 a day');

    await phone.goTo('/limits');
    await phone.tap('Remove my limit');
    await phone.approve(/Raise the limit/);
    await phone.goTo('/code');
    await phone.tap('Turn on');
    await phone.approve(/Turn on the payment code/);

    await signs('/close', () => phone.choose('Salary').then(() => phone.tap('Close it for good')), false);
    assert.equal((await api(me)).state, 'closed');
  });
});

test('Wallet passkeys: the offer is declined or absent, and the security screen removes a key', async () => {
  const [me, shop] = [await customer('Lin'), await merchant('Teahouse')];
  await onPhone(await signedIn(me), {}, async (phone) => {
    await addAuthenticator(phone.page);
    await prepare(phone, shop, '1');
    await phone.pay(/Teahouse/);
    await phone.goTo('/passkeys');
    await phone.sees('This browser cannot make a passkey here.');
    assert.equal(await phone.sheet.count(), 0, 'a passkey was offered at an IP address');
  });

  await onPasskeyPhone(me, '/me', {}, async (phone) => {
    await prepare(phone, shop, '2');
    await phone.type(/Teahouse/);
    await phone.submit();
    await phone.sees('Successful', phone.sheet);
    await phone.tap('Done', 'Not now');
    await prepare(phone, shop, '3');
    await phone.pay(/Teahouse/);
    assert.deepEqual(await keysOf(me), []);

    await enrol(phone);
    await phone.audit('passkeys');
    await phone.tap('Back', '中文', '通行密钥');
    await phone.sees('本机');
    await phone.audit('passkeys-chinese');
    await phone.tap('移除');
    await phone.sees('尚未开通通行密钥。');
    assert.deepEqual(await keysOf(me), []);
    await phone.tap('返回', 'English');
    await phone.goTo('/notices');
    await phone.sees('A passkey was added');
    await phone.sees('A passkey was removed');
    await prepare(phone, shop, '4');
    await phone.pay(/Teahouse/);
  });
});
