import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fen } from '../support/demo.js';
import { onPhone, signedIn } from '../support/phone.js';
import { api, balanceOf, customer } from '../support/secure.js';

test('Wallet offers: accept one although its answer is lost, and return another', async () => {
  const me = await customer('Lin');
  const { resource: sender } = await api('accounts', { currency_code: 'CNY', opening_balance: fen(10_000) });
  for (const amount of [3000, 2000]) await api('offers', { sender_account: sender, receiver_account: me, amount: fen(amount) });
  await onPhone(await signedIn(me), { refusals: [/:accept$/] }, async (phone) => {
    await phone.page.getByRole('region', { name: 'To do' }).getByText('¥20.00').click();
    await phone.sees('Waiting for you');
    await phone.audit('offer');
    await phone.losingAnswer(/:accept$/, () => phone.tap('Accept'));
    await phone.sees(/^Accepted$/);
    await phone.tap('Back');
    // Only the other offer is still pinned, or this would match two rows.
    await phone.main.getByText('Accept this transfer').click();
    await phone.tap('Return it');
    await phone.sees('The sender keeps the money.');
    assert.equal(await balanceOf(me), 1_002_000);
  });
});
