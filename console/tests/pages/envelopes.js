import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MARKUP, visit } from '../support/browser.js';
import { api } from '../support/demo.js';

test('Red envelopes: send one, open it, and watch the others take the rest', () =>
  visit('envelopes', {}, async (user) => {
    await user.act('Send a red envelope', { sender: 'acc_lin', total: '66.66', shares: '3', greeting: MARKUP });
    await user.sees(MARKUP);
    await user.page.getByRole('img', { name: 'QR code' }).waitFor();
    await user.act('Open', { receiver: 'acc_wang' });
    await user.sees('1 of 3 opened');
    await user.isRefused('Open', { receiver: 'acc_wang' }, 'already opened');

    const name = user.page.url().split('#/')[1];
    for (const receiver_account of ['acc_shop', 'acc_lin']) await api(`${name}:claim`, { receiver_account });
    await user.sees('3 of 3 opened');
    const largest = Math.max(...(await api(name)).shares.map((share) => share.amount.amount));
    const luckiest = await user.page.getByRole('listitem').filter({ hasText: 'Luckiest' }).innerText();
    assert(luckiest.startsWith(`¥${(largest / 100).toFixed(2)}`), luckiest);
    await user.audit('envelope');

    await user.follow('← Red envelopes');
    await user.row(MARKUP, '3 / 3', 'Empty').waitFor();
  }));
