import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { MARKUP, visit } from '../support/browser.js';
import { api, fen, open } from '../support/demo.js';

test('Accounts: open, transfer, freeze, export and search', () =>
  visit('accounts', { refusals: [/\/v1\/transfers$/, /payees:find$/] }, async (user) => {
    await user.sees('acc_lin');
    await user.audit('accounts');
    await user.act('Open an account', { alias: 'acc_chen', opening: '500', memo: MARKUP });
    await user.sees(MARKUP);
    await user.act('Transfer', { to: 'acc_wang', amount: '8.88', memo: `=${MARKUP}` });
    await user.row('acc_wang', '−¥8.88', '¥491.12', MARKUP).waitFor();

    await user.act('Freeze');
    await user.fill('Transfer', { to: 'acc_wang', amount: '1.001' });
    await user.submit();
    await user.sees('at most 2 decimals', user.dialog);
    await user.dialog.getByLabel('Amount').fill('1');
    await user.submit();
    await user.sees('ACCOUNT_FROZEN', user.dialog);
    await user.checkLook('dialog');
    await user.button('Cancel').click();
    await user.sees('Out ¥8.88');
    await user.audit('account');
    await user.act('Lift the freeze');

    const download = user.page.waitForEvent('download');
    assert.match(await user.act('Export', {}, { onlyReads: true }), /491\.12/);
    const rows = (await readFile(await (await download).path(), 'utf8')).trim().split('\r\n');
    assert.equal(rows.length, 3);
    assert(rows[1].includes(',transfer,8.88,,491.12,CNY,') && rows[1].endsWith(`"'=${MARKUP}"`), rows[1]);

    await user.follow('← Accounts');
    await user.page.getByLabel('metadata as key=value').fill('wang');
    await user.button('Search').click();
    await user.panel('Account').getByRole('link').click();
    await user.row('acc_chen', '+¥8.88').waitFor();
  }));

test('Accounts: a balance beyond 2^53 is exact', async () => {
  await open('acc_treasury', 7_199_254_740_993);
  for (let count = 0; count < 9; count++) {
    const { resource } = await api('accounts', { currency_code: 'CNY', opening_balance: fen(1e15) });
    await api('transfers', { debit_account: resource, credit_account: 'acc_treasury', amount: fen(1e15) });
  }
  await visit('accounts/acc_treasury', {}, (user) => user.sees('¥90,071,992,547,409.93', user.page.locator('dl').first()));
});

test('Accounts: a transfer by keyboard, whose answer is lost, is paid once', async () => {
  await open('acc_keys', 10_000);
  await visit('accounts/acc_keys', { refusals: [/\/v1\/transfers$/] }, async (user) => {
    const { page } = user;
    const tabTo = async (target) => {
      await target.waitFor();
      for (let presses = 0; !(await target.evaluate((element) => element === document.activeElement)); presses++) {
        assert(presses < 30, `Tab does not reach ${target}`);
        await page.keyboard.press('Tab');
      }
    };
    await page.route('**/v1/transfers', (route) => route.fetch().then(() => route.abort()), { times: 1 });
    await tabTo(user.button('Transfer'));
    await page.keyboard.press('Enter');
    await tabTo(user.dialog.getByLabel('To', { exact: true }));
    await page.keyboard.type('acc_shop');
    await tabTo(user.dialog.getByLabel('Amount'));
    await page.keyboard.type('30\n');
    await user.button('Retry').waitFor();
    await page.keyboard.press('Enter');
    await user.dialog.waitFor({ state: 'detached' });
    assert.equal(await page.evaluate(() => document.activeElement.textContent), 'Transfer');
    assert.equal((await api('accounts/acc_keys')).posted.amount, 7_000);
  });
});
