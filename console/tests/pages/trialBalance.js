import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MARKUP, visit } from '../support/browser.js';
import { api, fen, open } from '../support/demo.js';

test('Trial balance: now, by a metadata key, and on a past day', async () => {
  const [debit_account, credit_account] = [await open('acc_gl_cash', 10_000), await open('acc_gl_sales')];
  await api(`${debit_account}:set-metadata`, { metadata: { gl: 'cash' } });
  await api(`${credit_account}:set-metadata`, { metadata: { gl: MARKUP } });
  await api('transfers', { debit_account, credit_account, amount: fen(3_000), value_date: '2024-03-10' });

  await visit('trial-balance', { refusals: [/to=2099/] }, async (user) => {
    const cells = (name) => user.row(name).first().locator('td').allInnerTexts();
    const show = async (label, value, expected) => {
      await user.page.getByLabel(label).fill(value);
      await user.button('Show').click();
      await user.sees(expected);
    };
    await user.sees(/^Balanced$/, user.panel('CNY'));
    await show('Group by metadata key', 'gl', `gl=${MARKUP}`);
    assert.deepEqual(await cells('gl=cash'), ['1', '−¥30.00', '¥0.00', '¥100.00', '', '¥70.00']);
    await user.audit('trial-balance');

    await show('Last day', '2024-03-10', '2024-03-10 to 2024-03-10');
    assert.deepEqual(await cells('gl=cash'), ['1', '¥0.00', '¥30.00', '¥0.00', '¥30.00', '']);
    assert.deepEqual(await cells('Total'), ['', '', '¥30.00', '¥30.00', '¥30.00', '¥30.00']);
    await show('Last day', '2099-01-01', 'is too late');
  });
});
