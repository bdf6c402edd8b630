import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MARKUP, visit } from '../support/browser.js';
import { api, fen, open } from '../support/demo.js';

/** Set it to 1000000 to try the lists at scale, with a release build. */
const TRANSFERS = Number(process.env.CONSOLE_TRANSFERS ?? 300);
const BATCH = 5000;

const refusals = [/\/endpoint$/];

test('Transfers and charges: reverse a transfer, and refund a charge', () =>
  visit('payments', { refusals }, async (user) => {
    await user.act('New transfer', { from: 'acc_lin', to: 'acc_wang', amount: '25', memo: MARKUP });
    await user.row('acc_lin', '¥25.00', MARKUP).waitFor();
    await user.audit('payments');
    await user.row('¥25.00').getByRole('link').first().click();
    await user.row('account.credited', 'acc_wang').waitFor();
    assert.deepEqual([await user.cellsOf('acc_lin'), await user.cellsOf('acc_wang')], [['¥25.00', ''], ['', '¥25.00']]);
    await user.act('Reverse');
    await user.sees('Reversed by');

    await user.follow('Transfers and charges');
    await user.act('Create a charge', { merchant: 'acc_shop', amount: '100', memo: MARKUP });
    await user.act('Pay the charge', { payer: 'acc_lin' });
    await user.act('Refund', { amount: '40', reason: MARKUP });
    await user.row('¥40.00', MARKUP).waitFor();
    await user.row('charge.refunded').waitFor();
    await user.sees('¥40.00', user.page.getByRole('table', { name: 'acc_lin' }));
    assert.deepEqual(await user.cellsOf('acc_lin'), ['¥100.00', '', '', '¥40.00']);
    await user.audit('charge');

    await user.follow('← Transfers and charges');
    await user.row('acc_shop', '¥100.00').waitFor();
    await user.page.getByLabel('State').selectOption('unpaid');
    await user.button('Filter').click();
    await user.row('acc_shop', '¥100.00').waitFor({ state: 'detached' });
    await user.row('acc_water').waitFor();
  }));

test(`Transfers and charges: lists of ${TRANSFERS} transfers load a page at a time`, async (context) => {
  await open('acc_busy', TRANSFERS);
  await open('acc_till');
  for (let sent = 0; sent < TRANSFERS; sent += BATCH) {
    const requests = Array.from({ length: Math.min(BATCH, TRANSFERS - sent) }, (_, index) => ({
      idempotency_key: `bulk-${sent + index}`,
      transfer: { debit_account: 'acc_busy', credit_account: 'acc_till', amount: fen(1) },
    }));
    await api('batches', { requests });
  }
  assert.equal((await api('accounts/acc_till')).posted.amount, TRANSFERS);

  await visit('envelopes', {}, async (user) => {
    const answers = [];
    user.page.on('response', (response) => /\/(transfers|postings)\?/.test(response.url()) && answers.push(response.json()));
    const seen = [];
    const readPage = async () => {
      await user.page.locator('tbody tr').filter({ hasText: 'acc_till' }).first().waitFor();
      seen.push(await user.page.getByRole('link', { name: /^tr_/ }).allInnerTexts());
    };
    for (const address of ['payments', 'accounts/acc_busy']) {
      const began = performance.now();
      await user.page.evaluate((hash) => (location.hash = hash), `#/${address}`);
      await user.page.getByRole('table', { name: address === 'payments' ? 'Transfers' : 'Postings' }).waitFor();
      context.diagnostic(`${address}: first page in ${Math.round(performance.now() - began)} ms`);
      await readPage();
      for (const turn of ['Next', 'Next', 'Previous']) {
        await user.button(turn).click();
        await readPage();
      }
      const [first, second, third, again] = seen.splice(0);
      assert.equal(new Set([...first, ...second, ...third]).size, 60);
      assert.deepEqual(again, second);
    }
    assert.deepEqual((await Promise.all(answers)).map(({ data }) => data.length), Array(8).fill(20));
  });
});
