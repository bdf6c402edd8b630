import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fen } from '../support/demo.js';
import { onPhone, signedIn } from '../support/phone.js';
import { api, balanceOf, customer, merchant } from '../support/secure.js';

test('Wallet credit: apply, compare plans, borrow, repay a bill and then everything, and close', async () => {
  const shop = await merchant('Teahouse');
  const { resource: employer } = await api('accounts', { currency_code: 'CNY', opening_balance: fen(900_000) });
  const me = await customer('Chen', async (account) => {
    await api('transfers', { debit_account: account, credit_account: shop, amount: fen(900_000) });
    await api('transfers', { debit_account: employer, credit_account: account, amount: fen(900_000) });
    await api(`${account}/score:open`, { birth_date: '1990-05-17', inputs: { social: 700, assets: 700, money_fund_minor: 1_000_000 } });
  });
  await onPhone(await signedIn(me, '/credit'), { refusals: [/operation=apply$/] }, async (phone) => {
    await phone.openAfterOutage('Apply for Pay Later', /operation=apply$/);
    await phone.sees(/18\.25% a year.*Penalty\s*0\.05% a day/s);
    await phone.fill({ 'Date of birth': '1990-05-17' });
    await phone.audit('apply');
    await phone.tap('Apply');
    await phone.sees('Approved');
    await phone.tap('Done', 'Borrow');
    await phone.fill({ Amount: '1200' });
    await phone.choose(/¥107\.50 × 12 months Costs ¥90\.00 · 14\.06% a year/);
    await phone.audit('borrow');
    await phone.tap('Continue');
    await phone.pay(/¥1,200\.00 To Balance From Pay Later Plan 12 months First ¥107\.50, due 2027-02-09 Cost ¥90\.00 14\.06% a year/);
    await phone.sees('12 of 12 months to come');
    assert.equal(await balanceOf(me), 1_120_000);
    await phone.sees('Nothing is due now');
    assert.equal(await phone.main.getByRole('link', { name: 'Repay', exact: true }).count(), 0);

    await phone.tap('Autopay Off');
    await phone.choose('The minimum');
    await phone.choose('Salary');
    await phone.tap('Save');
    await phone.approve(/To Pay Later Amount The minimum On each due date From Salary.* If the card fails Your balance pays/);
    await phone.tap('Autopay On · The minimum · From card');
    await phone.choose('Off');
    await phone.tap('Save');
    await phone.control('Autopay Off').waitFor();
  });

  await api('clock:advance', { to_time: '2027-02-02T10:00:00+08:00' });
  await onPhone(await signedIn(me, '/credit'), {}, async (phone) => {
    await phone.sees('Due on 2027-02-09');
    await phone.audit('credit');
    await phone.tap('Bill to pay');
    await phone.sees(/Instalment, plan 1\s*¥100\.00\s*Fees, plan 1\s*¥7\.50/);
    await phone.audit('credit-bill');
    await phone.tap('Repay');
    await phone.fill({ Amount: '２，０００。５' });
    await phone.tap('Continue');
    await phone.sees('You can repay at most ¥107.50 now.');
    await phone.tap('The whole bill');
    await phone.audit('repay-line');
    await phone.tap('Continue');
    await phone.pay(/¥107\.50 To Pay Later From Balance .*¥7\.50/);
    await phone.sees('11 of 12 months to come');
    await phone.audit('line');

    const line = `${me}/credit-lines/pay-later`;
    const { owed } = await api(line);
    await phone.tap('Repay everything', 'Continue');
    await phone.pay(/Repay everything ¥1,1\d\d\.\d\d To Pay Later From Balance/);
    assert.equal(await balanceOf(me), 1_120_000 - 10_750 - owed.amount);
    await phone.tap('Close this service');
    await phone.approve(/Still owed ¥0\.00/);
    await phone.sees('Apply for Pay Later');
    assert.equal((await api(line)).state, 'closed');
  });
});
