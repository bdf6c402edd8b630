// The console reports what happened, in the user's language and units.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { visit } from '../support/browser.js';
import { api, fen, open, shell } from '../support/demo.js';

test('Results: a repayment says what it paid, and a plan is settled instead', async () => {
  const line = `${await open('acc_planner', 500_000)}/credit-lines/pay-later`;
  await shell('paycore credit open acc_planner --limit 5000 --decision app-2');
  await api(`${line}:pay`, { payee: 'acc_shop', amount: fen(120_000), instalments: { periods: 3 } });
  await api(`${line}:pay`, { payee: 'acc_shop', amount: fen(5_000) });
  await visit('credit/acc_planner', { refusals: [/:settle$/] }, async (user) => {
    await user.act('Repay the line', { amount: '1250' }, { message: 'Repaid ¥50.00. ¥1,200.00 stays in the wallet.' });
    await user.page.getByRole('button', { name: 'Repay the line', disabled: true }).waitFor();
    await user.isRefused('Settle early', { most: '1000' }, 'costs ¥1,200.00');
    await user.act('Settle early', {}, { message: 'Repaid ¥1,200.00.' });
    assert.equal((await api(line)).owed.amount, 0);

    await api(`${line}:set-autopay`, { autopay: 'full' });
    await shell('paycore service-order authorize acc_planner acc_hospital/visit --daily 300');
    await user.goTo('accounts/acc_planner');
    await user.row('pay-later', '−¥1,200.00').waitFor();
    for (const text of ['pay-later · Full', '¥300.00 a day']) await user.sees(text, user.panel('Security'));
  });
});

test('Results: a returned leg is not shown as paid', async () => {
  const payer = await open('acc_splitter', 10_000);
  // Only a payee on another shard returns its leg. One on the payer's shard has the whole request rejected.
  let frozen;
  for (let count = 0, error = ''; !error.includes('"PARTLY_PAID"'); count++) {
    assert(count < 30, error);
    frozen = `acc_cold${count}`;
    await api(`${await open(frozen)}:freeze`, { scope: 'all', authority: 'risk' });
    const legs = [['acc_shop', 8_500], [frozen, 1_500]].map(([credit_account, amount]) => ({ debit_account: payer, credit_account, amount: fen(amount) }));
    error = await api('multi-transfers', { initiator_account: payer, currency_code: 'CNY', legs }).catch(String);
  }
  await visit('payments', { refusals: [/\/(endpoint|transfers)$/] }, async (user) => {
    await user.row('acc_splitter').getByRole('link').first().click();
    await user.row('account.credited', 'acc_splitter').waitFor();
    assert.deepEqual(await user.cellsOf(frozen), ['', 'Returned']);
    assert.deepEqual(await user.cellsOf('acc_splitter'), ['¥85.00', '', '¥15.00', '', '', '¥15.00\nReturned']);
    await user.checkLook('returned');
    await user.goTo('payments');
    await user.row('acc_splitter', 'Partly returned, ¥85.00 paid').waitFor();
    await user.isRefused('New transfer', { from: 'acc_splitter', to: frozen, amount: '1' }, 'because the payee’s account is frozen');
  });
});

test('Results: errors have the form’s units and the page’s language', async () => {
  await open('acc_short', 1_050);
  await visit('accounts/acc_short', { refusals: [/\/(transfers|envelopes)$/] }, async (user) => {
    const values = { to: 'acc_shop', amount: '20' };
    await user.isRefused('Transfer', values, 'Only ¥10.50 is available, and ¥20.00 is needed.');
    await user.button('中文').click();
    await user.isRefused('转账', values, '可用 ¥10.50，需要 ¥20.00');
    await user.isRefused('转账', { ...values, to: 'acc_nobody' }, '没有这个账户别名');
    await user.goTo('envelopes');
    await user.isRefused('发红包', { sender: 'acc_lin', total: '520', shares: '1' }, '¥0.01 至 ¥200.00');
    await user.isRefused('发红包', { sender: 'acc_lin', shares: '101' }, '红包个数须在 1 至 100 之间');

    await user.refuseOnce('**/v1/envelopes', 'FROM_A_LATER_RELEASE');
    await user.fill('发红包', { sender: 'acc_lin' });
    await user.submit();
    assert.match(await user.dialog.getByRole('alert').innerText(), /^FROM_A_LATER_RELEASE 请求被拒绝[^a-z]*$/);
    await user.dialog.getByText('英文原文').click();
    await user.sees('refused by the test', user.dialog);
    await user.checkLook('error');
  });
});
