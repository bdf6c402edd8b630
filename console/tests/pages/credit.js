import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MARKUP, visit } from '../support/browser.js';

test('Cards and credit: repay a card, buy in instalments, and pay the first bill', () =>
  visit('credit', {}, async (user) => {
    await user.act('Bind a card', { label: MARKUP });
    await user.sees(MARKUP);
    await user.act('Repay the card', { amount: '600' }, { message: /confirmed the repayment|awaits the bank/ });
    await user.row('¥600.00', 'Under way', 'Done').waitFor();

    await user.act('Grant a credit line', { decision: 'app-1' });
    await user.page.getByLabel('Price of a purchase').fill('1200');
    await user.button('Compare 3, 6 and 12 periods').click();
    for (const periods of [3, 6, 12]) await user.button(`Pay in ${periods} periods`).waitFor();
    assert.match(await user.panel('Compare instalments').innerText(), /12 periods\s+¥107\.50 a month\s+Total cost\s+¥90\.00\s+Annual rate\s+14\.06%/);
    await user.act('Pay in 12 periods', { payee: 'acc_shop' });
    await user.row('12 / 12', '¥107.50').waitFor();

    await user.act('Advance the test clock', { day: '2027-02-02' });
    await user.row('2027-02-09', 'Billed', '¥107.50').waitFor();
    await user.row('1 / 12', '2027-02-09').waitFor({ state: 'detached' });
    await user.row('2 / 12', '2027-03-09').waitFor();
    await user.audit('credit');
    await user.act('Repay the line');
    await user.sees('¥3,900.00');
    await user.act('Settle early', {}, { message: 'Repaid ¥1,100.00.' });
    await user.sees('¥5,000.00 available');

    await user.page.evaluate(() => (location.hash = '#/accounts/acc_lin'));
    const download = user.page.waitForEvent('download');
    assert.match(await user.act('Daily bill', { day: '2027-01-15' }, { onlyReads: true }), /600\.00/);
    assert.equal((await download).suggestedFilename(), 'acc_lin-2027-01-15-funds.csv');
  }));
