import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MARKUP } from '../support/browser.js';
import { fen } from '../support/demo.js';
import { onPhone, signedIn } from '../support/phone.js';
import { api, balanceOf, customer, merchant } from '../support/secure.js';

const idOf = (name) => name.split('/').pop();

test('Wallet home: top up, withdraw, transfer, and read the notices and the month', async () => {
  const [me, friend] = [await customer('Lin'), await customer(MARKUP)];
  await onPhone(await signedIn(me), { refusals: [/\/authorizations$/, /\/postings\?/] }, async (phone) => {
    await phone.sees('¥10,000.00');
    await phone.tap('Top up');
    await phone.fill({ Amount: '1.005' });
    await phone.tap('Continue');
    await phone.sees('is not a valid amount');
    await phone.fill({ Amount: '500' });
    await phone.audit('top-up');
    await phone.tap('Continue');
    await phone.type(/¥500\.00 To Your balance From Salary \(0005\) Fee Free/, '000000');
    await phone.submit();
    await phone.sees('Wrong password. Attempts left: 4.', phone.sheet);
    for (const digit of '246810') await phone.control(digit, phone.sheet).tap();
    await phone.audit('password');
    await phone.submit();
    await phone.sees('Successful', phone.sheet);
    await phone.audit('receipt');
    await phone.closeReceipt();

    await phone.tap('Withdraw');
    await phone.fill({ Amount: '200' });
    await phone.audit('withdraw');
    await phone.tap('Continue');
    await phone.pay(/¥200\.00 To Salary \(0005\) From Balance Fee ¥0\.20 ¥200\.20 in all/);

    await phone.tap('Transfer');
    await phone.fill({ 'Phone number, handle or account': idOf(friend) });
    await phone.audit('transfer');
    await phone.tap('Continue');
    await phone.fill({ Amount: '20000' });
    await phone.tap('Continue');
    await phone.sees('Only ¥10,299.80 is available');
    assert.equal(await phone.sheet.count(), 0);
    await phone.fill({ Amount: '99.80', Note: 'Hotpot 火锅' });
    await phone.audit('pay');
    await phone.tap('Continue');
    await phone.pay(new RegExp(`¥99\\.80 To <script>.* acc_…${friend.slice(-8)} From Balance Fee Free Note Hotpot 火锅`));
    await phone.sees('¥10,200.00');
    await phone.sees(MARKUP);
    assert.deepEqual([await balanceOf(me), await balanceOf(friend)], [1_020_000, 1_009_980]);
    await phone.sees('Hotpot 火锅');
    assert.equal((await api(`${friend}/postings`)).data[0].memo, 'Hotpot 火锅');
    await phone.audit('home');

    await phone.tap('All notices');
    await phone.sees('Your top-up arrived');
    await phone.audit('notices');
    await phone.tap('Your withdrawal arrived');
    await phone.sees('With the bank');
    await phone.sees('Salary (0005)');
    await phone.audit('progress');
    await phone.tap('Back');
    await phone.sees(/Spending\s*¥99\.80\s*Income\s*¥0\.00/);
    await phone.sees(/Other money in.*¥10,500\.00\s*Other money out.*¥200\.20/);
    await phone.page.getByRole('img', { name: 'Spending by day' }).waitFor();
    await phone.audit('bills');
    await phone.openAfterOutage(MARKUP, /\/postings\?/);
    await phone.sees(idOf((await api(`${me}/postings`)).data[0].transfer));
    await phone.sees(idOf(friend));
    await phone.audit('posting');
    await phone.tap('Back', 'Previous month');
    await phone.sees('Nothing in this month.');

    await phone.tap('Home', '中文');
    await phone.sees('提现到账');
    assert.equal(await phone.page.locator('html').getAttribute('lang'), 'zh-CN');
    await phone.audit('home-chinese');
  });
});

test('Wallet codes: show a payment code and a collection code, and pay scanned ones', async () => {
  const [me, shop] = [await customer('Lin'), await merchant('Teahouse')];
  await onPhone(await signedIn(me, '/code'), {}, async (phone) => {
    await phone.tap('Turn on');
    const issued = phone.page.waitForResponse(/:create-payment-code$/);
    await phone.approve(/Each payment ¥200\.00 Each day ¥500\.00/);
    const { code } = await (await issued).json();
    await phone.page.getByRole('img', { name: 'Payment code' }).waitFor();
    await phone.audit('payment-code');
    await api('charges:collect', { merchant_account: shop, amount: fen(3000), payment_code: code });
    await phone.sees('−¥30.00');

    await phone.tap('Back', 'Receive');
    const collection = await phone.page.getByLabel('Link').inputValue();
    await phone.audit('collect');
    await phone.tap('Back', 'Scan');
    await phone.fill({ 'Code or link': 'https://elsewhere.example/' });
    await phone.tap('Continue');
    await phone.sees('not a code that the wallet can pay');
    await phone.audit('scan');
    await phone.fill({ 'Code or link': collection });
    await phone.tap('Continue');
    await phone.sees(`acc_…${me.slice(-8)}`);

    // This Chromium has no camera and no detector, so both are stood in for.
    await phone.page.addInitScript((rawValue) => {
      window.BarcodeDetector = class { detect = async () => [{ rawValue }] };
      navigator.mediaDevices.getUserMedia = async () => {
        const canvas = document.createElement('canvas');
        const stream = (window.camera = canvas.captureStream());
        canvas.getContext('2d').fillRect(0, 0, 9, 9);
        return stream;
      };
    }, `paycore:${shop}`);
    await phone.page.reload();
    await phone.tap('Back', 'Scan');
    await phone.fill({ Amount: '12.50' });
    assert.equal(await phone.page.evaluate(() => window.camera.active), false);
    await phone.tap('Continue');
    await phone.pay(/¥12\.50 To Teahouse/);
    assert.equal(await balanceOf(me), 995_750);
  });
});
