// What a customer sees of the risk rules, and how a report protects the next one.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fen } from '../support/demo.js';
import { confirm, enrol, onPasskeyPhone } from '../support/passkey.js';
import { onPhone, signedIn } from '../support/phone.js';
import { PASSWORD, api, balanceOf, customer, merchant } from '../support/secure.js';

const PAY = /:pay$/;

async function prepare(phone, payee, amount) {
  await phone.goTo('/');
  await phone.goTo(payee.replace('accounts', '/pay'));
  await phone.fill({ Amount: amount });
  await phone.tap('Continue');
}

async function send(phone, payee, amount) {
  await prepare(phone, payee, amount);
  await phone.type(/./);
  await phone.submit();
}

async function reportedPayee(name) {
  const [victim, payee] = [await customer('Wang'), await merchant(name)];
  await api(`${victim}/authorizations`, { password: PASSWORD, payments: [{ payee, amount: fen(100) }] });
  await api('fraud-reports', { transfer: (await api('transfers', { debit_account: victim, credit_account: payee, amount: fen(100) })).transfer });
  return payee;
}

test('Wallet risk: a customer reports a payment, and the next payment to that payee is warned of and made once', async () => {
  const [me, shop] = [await customer('Lin'), await merchant('Prize Office')];
  await onPhone(await signedIn(me), { refusals: [PAY, /\/authorizations$/, /:request$/] }, async (phone) => {
    const { page, sheet } = phone;
    await send(phone, shop, '300');
    await phone.closeReceipt();
    await phone.goTo('/bills');
    await phone.tap('Prize Office', 'Report as fraud');
    await phone.audit('risk-report');
    await phone.losingAnswer(/:request$/, () => phone.tap('Send the report'));
    await phone.sees('Your report is waiting for review');
    const { data: requests } = await api(`fraud-reports?payer_account=${me}`);
    assert.deepEqual(requests.map(({ state, payee_account }) => [state, payee_account]), [['requested', shop]]);
    await api('fraud-reports', { transfer: requests[0].transfer });
    await page.reload();
    await phone.sees('Your report was accepted');
    await phone.audit('risk-reported');

    await send(phone, shop, '20');
    await phone.sees('A payment to this payee was reported as fraud.', sheet);
    await phone.audit('risk-warning');
    await phone.tap('Do not pay');
    assert.equal(await balanceOf(shop), 30_000);

    const keys = [];
    page.on('request', (request) => PAY.test(request.url()) && keys.push(request.headers()['idempotency-key']));
    await send(phone, shop, '7');
    await phone.tap('Pay anyway');
    await phone.type(/reported as fraud/, '000000');
    await phone.submit();
    await phone.sees('Wrong password.', sheet);
    await phone.audit('risk-password');
    await phone.type(/reported as fraud/);
    await phone.losingAnswer(PAY, () => phone.submit());
    await phone.closeReceipt();
    assert.deepEqual([keys.length, new Set(keys).size, await balanceOf(shop)], [3, 1, 30_700]);
  });
});

test('Wallet risk: a passkey does not answer a challenge, and the warning is in Chinese too', async () => {
  const [me, shop] = [await customer('Lin'), await reportedPayee('Quick Loans')];
  await onPasskeyPhone(me, '/me', { refusals: [PAY] }, async (phone) => {
    await enrol(phone);
    await prepare(phone, shop, '5');
    await confirm(phone);
    await phone.tap('Pay anyway');
    await phone.type(/reported as fraud/);
    assert.equal(await phone.control('Use the passkey').count(), 0);
    await phone.submit();
    await phone.closeReceipt();
    assert.equal(await balanceOf(shop), 600);

    await phone.goTo('/me');
    await phone.tap('中文');
    await phone.goTo(shop.replace('accounts', '/pay'));
    await phone.fill({ 金额: '6' });
    await phone.tap('下一步', '用通行密钥确认');
    await phone.sees('该收款方曾被举报涉嫌诈骗。', phone.sheet);
    await phone.audit('risk-warning-zh');
  });
});

test('Wallet risk: a held or denied payment says why, and does not block the next', async (context) => {
  const [me, shop] = [await customer('Lin'), await merchant('Teahouse')];
  const { text } = await api('risk/rules');
  context.after(() => api('risk/rules:publish', { text }));
  await api('risk/rules:publish', { text: 'rule large: deny if amount_minor >= 90_000\nrule busy: hold if spent_hour_minor >= 50_000' });
  await onPhone(await signedIn(me), { refusals: [PAY] }, async (phone) => {
    await send(phone, shop, '900');
    await phone.sees('This amount is unusually large. For your safety it was declined.', phone.sheet);
    await phone.audit('risk-denied');
    await phone.control('Back', phone.sheet).click();
    await send(phone, shop, '400');
    await phone.closeReceipt();
    await send(phone, shop, '100');
    await phone.sees('You have paid a lot in a short time. For your safety it was not made.', phone.sheet);
    await phone.control('Back', phone.sheet).click();
    await send(phone, shop, '1');
    await phone.closeReceipt();
  });
  assert.equal(await balanceOf(shop), 40_100);
});

test('Wallet risk: a challenged autopay for another person’s card is set after the warning', async (context) => {
  let card;
  const me = await customer('Lin', async (account) => {
    card = (await api(`${account}/cards`, { bank: 'sim', number: '4111111111111111', label: 'Uncle', is_others: true })).resource;
  });
  const { text } = await api('risk/rules');
  context.after(() => api('risk/rules:publish', { text }));
  await api('risk/rules:publish', { text: 'rule others: challenge if kind = others_card' });
  await onPhone(await signedIn(me, `/autopay/${card.split('/').pop()}`), { refusals: [/:autopay$/, /\/bill$/] }, async (phone) => {
    await phone.fill({ Day: '9' });
    await phone.tap('Turn on');
    await phone.type(/Uncle/);
    await phone.submit();
    await phone.tap('Pay anyway');
    await phone.approve(/This payment looks unusual/);
  });
  assert.equal((await api(card)).autopay.day, 9);
});

test('Wallet risk: an accepted offer can be reported', async () => {
  const [me, other] = [await customer('Lin'), await customer('Stranger')];
  await onPhone(await signedIn(me), {}, async (phone) => {
    const key = 'offer-to-report';
    await api(`${me}/authorizations`, { password: PASSWORD, payments: [{ payee: other, kind: 'offer', order_key: key, amount: fen(800) }] });
    const { resource: offer } = await api('offers', { sender_account: me, receiver_account: other, amount: fen(800) }, key);
    await api(`${offer}:accept`, { receiver_account: other });
    await phone.goTo(offer.replace('offers', '/offer'));
    await phone.tap('Report as fraud', 'Send the report');
    await phone.sees('Your report is waiting for review');
  });
  assert.equal((await api(`fraud-reports?payer_account=${me}`)).data[0].payee_account, other);
});

test('Wallet risk: the sender of an envelope reports one of its receivers', async () => {
  const [me, friend, cheat] = [await customer('Lin'), await merchant('Friend'), await merchant('Stranger')];
  await onPhone(await signedIn(me), {}, async (phone) => {
    const key = 'envelope-to-report';
    await api(`${me}/authorizations`, { password: PASSWORD, payments: [{ kind: 'envelope', order_key: key, amount: fen(800) }] });
    const { resource: envelope } = await api('envelopes', { sender_account: me, amount: fen(800), share_count: 2, split: 'even' }, key);
    for (const receiver_account of [friend, cheat]) await api(`${envelope}:claim`, { receiver_account });
    await phone.goTo(envelope.replace('envelopes', '/envelope'));
    await phone.tap('See everyone’s shares', 'Report a receiver');
    await phone.page.getByRole('radio', { name: 'Stranger' }).check();
    await phone.tap('Report as fraud');
    await phone.audit('risk-envelope');
    await phone.tap('Send the report');
    await phone.sees('Your report is waiting for review');
  });
  const { data } = await api(`fraud-reports?payer_account=${me}`);
  assert.deepEqual(data.map(({ payee_account, amount }) => [payee_account, amount.amount]), [[cheat, 400]]);
});
