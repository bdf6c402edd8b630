import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MARKUP } from '../support/browser.js';
import { fen } from '../support/demo.js';
import { Phone, onPhone, signedIn } from '../support/phone.js';
import { SIGN_IN_URL, api, balanceOf, bankProcess, customer, grantCredit, merchant } from '../support/secure.js';

const shop = 'https://shop.example/thanks';

async function charge(merchant_account, more) {
  const { resource } = await api('charges', { merchant_account, amount: fen(30_000), memo: MARKUP, ...more });
  return { ...(await api(resource)), route: resource.replace('charges', '/checkout') };
}

test('Wallet checkout: a link waits while a phone pays, and both return to the merchant', async () => {
  const [me, teahouse] = [await customer('Lin', grantCredit), await merchant('Teahouse', shop)];
  const order = await charge(teahouse, { out_trade_no: 'T-1' });
  const returned = `${shop}?**out_trade_no=T-1*`;
  await onPhone(order.checkout_url, { shop }, async (desktop) => {
    await desktop.sees('¥300.00');
    await desktop.sees(MARKUP);
    await desktop.page.getByRole('img', { name: 'QR code of this checkout' }).waitFor();
    assert.equal(await desktop.control('Sign in').getAttribute('href'), `${SIGN_IN_URL}?return_to=${encodeURIComponent(order.route)}`);
    await desktop.audit('checkout-link');

    await onPhone(await signedIn(me), { shop }, async (home) => {
      await home.sees('¥10,000.00');
      const tab = new Phone(await home.page.context().newPage());
      await tab.page.goto(order.checkout_url);
      await tab.choose('Pay Later');
      await tab.choose(/× 3 months/);
      await tab.audit('checkout');
      await tab.tap('Pay ¥300.00');
      await tab.pay(/¥300\.00 To Teahouse acc_…\w+ From Pay Later Plan 3 months First ¥102\.30.* Cost ¥6\.90 [\d.]+% a year/);
      await tab.page.waitForURL(returned);
    });
    await desktop.page.waitForURL(returned);
  });
  assert.deepEqual([(await api(order.name)).state, await balanceOf(me), (await api(`${me}/credit-lines/pay-later`)).open_plans], ['paid', 1_000_000, [1]]);
});

test('Wallet checkout: a scanned code, a card, and charges that cannot be paid', async () => {
  const [me, teahouse] = [await customer('Lin'), await merchant('Teahouse')];
  const [scanned, byCard, taken, expiring] = [await charge(teahouse), await charge(teahouse), await charge(teahouse), await charge(teahouse, { ttl_ms: 600_000 })];
  await onPhone(await signedIn(me, '/scan'), { refusals: [/:pay$/] }, async (phone) => {
    await phone.fill({ 'Code or link': scanned.code_url });
    await phone.tap('Continue', 'Pay ¥300.00');
    await phone.pay(/To Teahouse .* From Balance Fee Free/);
    await phone.sees(/^Paid$/);
    await phone.audit('checkout-paid');

    await phone.goTo(byCard.route);
    await phone.choose('Salary');
    await phone.tap('Pay ¥300.00');
    await phone.type(/From Salary \(0005\) Fee Free/);
    bankProcess.kill('SIGSTOP');
    try {
      await phone.submit();
      await phone.sees('In progress', phone.sheet);
      await phone.tap('Done');
      await phone.page.reload();
      await phone.sees('Waiting for your bank');
    } finally {
      bankProcess.kill('SIGCONT');
    }
    await phone.sees(/^Paid$/);

    await api(`${byCard.name}:refund`, { amount: fen(20_000) });
    await phone.goTo('/bills');
    await phone.sees(/Spending\s*¥600\.00\s*Income\s*¥200\.00/);
    await phone.sees('From card');
    await phone.sees('To card');
    await phone.goTo('/notices');
    await phone.sees('A merchant refunded you');

    await phone.goTo(taken.route);
    await phone.tap('Pay ¥300.00');
    await phone.type(/From Balance/);
    const { resource: other } = await api('accounts', { currency_code: 'CNY', opening_balance: fen(30_000) });
    await api(`${taken.name}:pay`, { payer_account: other, amount: fen(30_000) });
    await phone.submit();
    await phone.control('Back', phone.sheet).click();
    await phone.sees('Someone else has paid this order');

    await phone.goTo(expiring.route);
    await phone.control('Pay ¥300.00').waitFor();
    await api('clock:advance', { duration_ms: 600_000 });
    await phone.sees('This order is closed');
    assert.equal(await balanceOf(me), 970_000);
  });
});
