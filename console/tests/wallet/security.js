import assert from 'node:assert/strict';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import { MARKUP } from '../support/browser.js';
import { fen } from '../support/demo.js';
import { onPhone, signedIn } from '../support/phone.js';
import { PASSWORD, SIGN_IN_URL, api, customer, grantCredit } from '../support/secure.js';

const anything = [/\/v1\//];
const labelsOf = async (account) => (await api(`${account}/credentials`)).credentials.map(({ label }) => label);

test('Wallet security: limits, mandates, devices, freezing and the password', async () => {
  const me = await customer('Lin', grantCredit);
  await api(`${me}/standing-authorizations`, { scope: 'payment_code', payment_max: fen(5000), day_max: fen(20_000), password: PASSWORD });
  await api(`${me}/credit-lines/pay-later:set-autopay`, { autopay: 'full', password: PASSWORD });
  await signedIn(me, '/', MARKUP);
  await onPhone(await signedIn(me, '/me'), { refusals: anything }, async (phone) => {
    await phone.sees('Lin');
    const saved = phone.page.waitForEvent('download');
    await phone.page.route('**/personal-data', (route) => route.fulfill({ body: '{"account": [' }), { times: 1 });
    await phone.tap('Download my data');
    await phone.sees('There is no connection.');
    await phone.tap('Download my data');
    assert.equal((await json(await (await saved).createReadStream())).payee[0].display_name, 'Lin');
    await phone.audit('me');
    await phone.tap('Limits');
    await phone.fill({ 'Your own daily limit': '100' });
    await phone.tap('Set the limit');
    await phone.sees('Now ¥100.00');
    await phone.fill({ 'Your own daily limit': '2000' });
    await phone.tap('Set the limit');
    await phone.approve(/Raise the limit .*¥2,000\.00/);
    await phone.sees('Now ¥2,000.00');
    await phone.audit('limits');

    await phone.tap('Back', 'Mandates');
    await phone.sees('¥50.00 at a time · ¥200.00 a day');
    await phone.audit('mandates');
    await phone.tap('Revoke');
    await phone.main.getByText('Payment code').waitFor({ state: 'detached' });
    await phone.tap('Revoke');
    await phone.sees('Nothing can take money without your password or a passkey.');

    await phone.tap('Back', 'Signed-in devices');
    await phone.sees(MARKUP);
    await phone.audit('devices');
    await phone.tap('Sign out');
    await phone.main.getByText(MARKUP).waitFor({ state: 'detached' });
    assert.deepEqual(await labelsOf(me), ['Phone']);

    await phone.tap('Back', 'Freeze the wallet');
    await phone.audit('freeze');
    await phone.tap('Freeze now');
    await phone.sees('Your wallet is frozen');

    await phone.tap('Me', 'Payment password');
    await phone.fill({ 'Current password': PASSWORD, 'New password': '135790', 'Repeat it': '135791' });
    await phone.tap('Set the password');
    await phone.sees('The two new passwords differ.');
    await phone.audit('set-password');
    await phone.fill({ 'Repeat it': '135790' });
    await phone.tap('Set the password');
    await phone.sees('You are signed out');
    await phone.audit('signed-out');
    await api(`${me}/password:check`, { password: '135790' });
  });
});

test('Wallet security: a new wallet is sent to set a password before the keypad', async () => {
  const [{ resource: me }, { resource: friend }] = [await api('accounts', { currency_code: 'CNY', opening_balance: fen(100) }), await api('accounts', { currency_code: 'CNY' })];
  await api(`${me}:protect`, {});
  await onPhone(await signedIn(me, friend.replace('accounts', '/pay')), {}, async (phone) => {
    await phone.fill({ Amount: '1' });
    await phone.tap('Continue');
    await phone.sees('Set a payment password first', phone.sheet);
    assert.equal(await phone.sheet.getByLabel('Payment password').count(), 0);
    await phone.tap('Set a password');
    await phone.sees('sign in again and confirm your identity');
    assert.equal(await phone.control('Sign in').getAttribute('href'), `${SIGN_IN_URL}?return_to=%2Fpassword`);
  });
  const { wallet_url } = await api(`${me}/sessions`, { can_set_first_password: true });
  await onPhone(wallet_url.replace('#/?', '#/password?'), {}, async (phone) => {
    await phone.fill({ 'New password': '123456', 'Repeat it': '123456' });
    await phone.tap('Set the password');
    await phone.sees('too easy to guess');
    await phone.fill({ 'New password': PASSWORD, 'Repeat it': PASSWORD });
    await phone.tap('Set the password');
    await phone.sees('Signed-in devices');
    await api(`${me}/password:check`, { password: PASSWORD });
  });
});

test('Wallet security: signing out ends the session, and closing pays the balance to a card', async () => {
  const me = await customer('Lin');
  await onPhone(await signedIn(me, '/me'), { refusals: [/\/v1\//] }, async (phone) => {
    await phone.tap('Sign out');
    await phone.control('Sign in').waitFor();
    assert.deepEqual(await labelsOf(me), []);
    assert.doesNotMatch(await phone.page.evaluate(() => JSON.stringify([localStorage, sessionStorage])), /pcs_/);

    await phone.page.goto(await signedIn(me, '/close'));
    await phone.choose('Salary');
    await phone.audit('close');
    await phone.tap('Close it for good');
    await phone.approve(/¥10,000\.00 To Salary \(0005\) From Balance Fee Free/);
    await phone.sees('has been paid to your card, and you are signed out.');
    await phone.audit('retired');
    assert.doesNotMatch(await phone.page.evaluate(() => JSON.stringify([localStorage, sessionStorage])), /pcs_|Salary/);
    assert.equal(await phone.control('Transfer').count(), 0);
    assert.match((await api(`${me}/closure`)).payout, /^repayments\//);
  });
});
