// Panels that have to find a few things among an account's other traffic.

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { visit } from '../support/browser.js';
import { api, fen, open } from '../support/demo.js';

/** Gives both accounts more postings and events than fit a page. */
function addTraffic(debit_account, credit_account, length = 1_100) {
  const transfer = { debit_account, credit_account, amount: fen(1) };
  return api('batches', { requests: Array.from({ length }, () => ({ idempotency_key: randomUUID(), transfer })) });
}

test('Busy: a charge shows its payment, every refund and its settlement', async () => {
  const [payer_account, merchant_account] = [await open('acc_regular', 100_000), await open('acc_market')];
  const { resource: charge } = await api('charges', { merchant_account, amount: fen(20_000) });
  await addTraffic(payer_account, merchant_account);
  await api(`${charge}:pay`, { payer_account, amount: fen(20_000) });
  for (let count = 0; count < 6; count++) await api(`${charge}:refund`, { amount: fen(1_000) });
  await addTraffic(payer_account, merchant_account);
  await api('clock:advance', { to_time: new Date(Date.parse((await api('clock')).time) + 86_400_000) });
  await api(`${charge}:refund`, { amount: fen(4_000) });
  const [last] = (await api(`transfers?account=${payer_account}`)).data.filter(({ kind }) => kind === 'transfer');

  await visit(charge.replace('charges', 'payments'), { refusals: [/\/endpoint$/] }, async (user) => {
    await user.row('charge.refunded').nth(6).waitFor();
    for (const type of ['charge.created', 'charge.paid', 'charge.settled']) await user.row(type).waitFor();
    assert.deepEqual((await user.cellsOf('acc_regular')).filter(Boolean), ['¥200.00', ...Array(6).fill('¥10.00'), '¥40.00']);
    assert.deepEqual([await user.cellsOf('acc_market'), await user.cellsOf('Fees')], [['', '¥99.40'], ['', '¥0.60']]);
    assert.equal((await api(merchant_account)).posted.amount, 2_200 + 9_940);

    await user.goTo(last.name.replace('transfers', 'payments'));
    await user.row('account.debited', 'acc_regular').waitFor();
    await user.row('account.credited', 'acc_market').waitFor();
  });
});

test('Busy: a card repayment is not buried by later transfers', async () => {
  const payer_account = await open('acc_carded', 100_000);
  const { resource: card } = await api(`${payer_account}/cards`, { bank: 'sim', number: '4111111111111111' });
  await api('repayments', { payer_account, card, amount: fen(12_300) });
  await addTraffic(payer_account, 'acc_shop', 2_000);
  await visit('credit/acc_carded', {}, async (user) => {
    await user.row('¥123.00', 'Done').waitFor();
    await user.goTo(payer_account);
    await user.sees('Out ¥143.00');
  });
});
