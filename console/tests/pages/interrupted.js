// Actions that fail in their middle. `act` also loses the first answer of every write in the other tests.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { visit } from '../support/browser.js';
import { api, open, origin } from '../support/demo.js';

const balanceOf = async (account) => (await api(account)).posted.amount;

test('Interrupted: correcting a taken alias opens one account', () =>
  visit('accounts', { refusals: [/\/aliases$/] }, async (user) => {
    const opened = async () => (await api('accounts')).data.filter(({ memo }) => memo === 'once').map(({ name }) => name);
    await user.fill('Open an account', { alias: 'acc_lin', opening: '500', memo: 'once' });
    await user.submit();
    await user.sees('taken', user.dialog);
    assert.deepEqual(await opened(), []);

    // Another caller takes the alias after the console has found it free.
    await user.page.route('**/v1/aliases', (route) => open('acc_raced').then(() => route.continue()), { times: 1 });
    await user.dialog.getByLabel('Alias').fill('acc_raced');
    await user.submit();
    await user.sees('NAME_TAKEN', user.dialog);
    await user.sees('Only its alias is missing', user.dialog);
    await user.dialog.getByLabel('Alias').fill('acc_once');
    await user.submitAndLoseAnswer();
    await user.submit();
    await user.dialog.waitFor({ state: 'detached' });
    assert.deepEqual(await opened(), [(await api('accounts/acc_once')).name]);
  }));

test('Interrupted: an unknown outcome keeps its key through a refusal and a closed dialog', async () => {
  const [payer, account] = [await open('acc_unsure', 10_000), await open('acc_renamed')];
  await visit(payer, {}, async (user) => {
    await user.fill('Transfer', { to: 'acc_renamed', amount: '30' });
    await user.submitAndLoseAnswer();
    await api('aliases/acc_renamed:delete', {});
    await user.submit();
    await user.sees('ALIAS_NOT_FOUND', user.dialog);
    assert.equal(await user.dialog.getByLabel('Amount').isEditable(), false);
    await api('aliases', { alias: 'acc_renamed', account });
    await user.button('Close').click();
    await user.sees('may have taken effect');
    await user.button('Resume').click();
    await user.submit();
    await user.dialog.waitFor({ state: 'detached' });
    assert.deepEqual([await balanceOf(payer), await user.button('Resume').count()], [7_000, 0]);
  });
});

test('Interrupted: after a reload, the same form is refused and the first request resumes', async () => {
  const payer = await open('acc_reloaded', 10_000);
  await visit(payer, {}, async (user) => {
    const form = { from: payer, to: 'acc_shop', amount: '30' };
    await user.fill('Transfer', form);
    await user.submitAndLoseAnswer();
    await user.page.reload();
    await user.sees('may have taken effect');
    await user.isRefused('Transfer', form, 'nothing was sent');
    await user.button('Resume').click();
    await user.submit();
    await user.dialog.waitFor({ state: 'detached' });
    assert.equal(await balanceOf(payer), 7_000);

    await user.page.reload();
    await user.fill('Transfer', form);
    await user.submit();
    await user.dialog.waitFor({ state: 'detached' });
    assert.deepEqual([await balanceOf(payer), await user.button('Resume').count()], [4_000, 0]);
  });
});

test('Interrupted: the browser stores no webhook address', async () => {
  await open('acc_hidden');
  await visit('webhooks/acc_hidden', { refusals: [/\/endpoint$/] }, async (user) => {
    await user.fill('Set URL', { url: `${origin}/token-1` });
    await user.submitAndLoseAnswer();
    assert.doesNotMatch(await user.page.evaluate(() => JSON.stringify(localStorage)), /token-1/);
  });
});

test('Interrupted: the account on the page pays, although its alias was moved', async () => {
  const payer = await open('acc_moved', 10_000);
  await visit(payer, {}, async (user) => {
    await user.sees('acc_moved');
    await user.fill('Transfer', { to: 'acc_shop', amount: '30' });
    await api('aliases/acc_moved:delete', {});
    const other = await open('acc_moved', 10_000);
    await user.submit();
    await user.dialog.waitFor({ state: 'detached' });
    assert.deepEqual([await balanceOf(payer), await balanceOf(other)], [7_000, 10_000]);
  });
});

test('Interrupted: a rotation is not repeated when its keys cannot be read', async () => {
  const endpoint = `${await open('acc_rotated')}/endpoint`;
  await api(`${endpoint}:set`, { url: `${origin}/` });
  const before = await api(`${endpoint}/secret`);
  await visit('webhooks/acc_rotated', { refusals: [/\/secret$/] }, async (user) => {
    await user.refuseOnce('**/secret', 'PERMISSION_DENIED');
    await user.fill('Rotate', { old: 'keep' });
    await user.submit();
    await user.sees('PERMISSION_DENIED', user.dialog);
    await user.submitForSecrets();
    assert.equal((await api(`${endpoint}/secret`)).sealing_keys[1], before.sealing_keys[0]);
  });
});
