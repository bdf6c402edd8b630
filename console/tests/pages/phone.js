import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { visit } from '../support/browser.js';
import { api, fen, open, shell } from '../support/demo.js';

/** Runs in the page, once its layout is stable. Returns the amounts that wrap, or that lie outside the screen or their box. */
async function misplacedAmounts() {
  for (let frames = 0; frames < 3; frames++) await new Promise(requestAnimationFrame);
  const texts = document.createTreeWalker(document.querySelector('main'), NodeFilter.SHOW_TEXT);
  const misplaced = document.documentElement.scrollWidth > innerWidth ? ['the page scrolls sideways'] : [];
  while (texts.nextNode()) {
    const text = texts.currentNode;
    const box = (text.parentElement.closest('.box') ?? document.body).getBoundingClientRect();
    for (const { 0: amount, index } of text.data.matchAll(/[+−]?(¥|[A-Z]{3}\u00a0)[\d,.]*\d/g)) {
      const range = new Range();
      range.setStart(text, index);
      range.setEnd(text, index + amount.length);
      const parts = [...range.getClientRects()];
      if (parts.some(({ top, left, right }) => top >= parts[0].bottom - 4 || left < box.left || right > Math.min(box.right, innerWidth))) misplaced.push(amount);
    }
  }
  return misplaced;
}

test('Phone: at 375 px no amount wraps or lies off the screen', async () => {
  const large = fen(98_765_432_109_876);
  const [payer_account, merchant_account] = [await open('acc_magnate', 1e15), await open('acc_shipyard')];
  const { transfer } = await api('transfers', { debit_account: payer_account, credit_account: merchant_account, amount: large, memo: 'Two tankers' });
  const { resource: charge } = await api('charges', { merchant_account, amount: large });
  await api(`${charge}:pay`, { payer_account, amount: large });
  await api(`${charge}:refund`, { amount: fen(12_345_678_901_234) });
  const { resource: envelope } = await api('envelopes', { sender_account: payer_account, amount: fen(2_000_000), share_count: 100, split: 'even' });
  const { resource: card } = await api(`${payer_account}/cards`, { bank: 'sim', number: '4111111111111111' });
  await api('repayments', { payer_account, card, amount: fen(123_456) });
  await shell('paycore credit open acc_magnate --limit 50000 --decision app-8');
  await api(`${payer_account}/credit-lines/pay-later:pay`, { payee: 'acc_shop', amount: fen(3_456_789), instalments: { periods: 3 } });
  const [service] = (await api('services')).data;
  await api('service-orders', { service: service.name, out_order_no: 'P-375', risk_fund: fen(9_900) });

  const pages = {
    overview: 'overview', accounts: 'accounts', account: payer_account, transfers: 'payments', charges: 'payments/charges',
    transfer: transfer.replace('transfers', 'payments'), charge: charge.replace('charges', 'payments'), envelopes: 'envelopes', envelope,
    credit: 'credit/acc_magnate', lending: 'lending', score: 'score', search: `search?q=${charge}`,
  };
  await visit('search', { refusals: [/\/endpoint$/] }, async (user) => {
    const { page } = user;
    await page.setViewportSize({ width: 375, height: 740 });
    for (const [name, address] of Object.entries(pages)) {
      await user.goTo('search');
      await user.sees('Type an id');
      await user.goTo(address);
      await user.sees(/¥\d/, page.locator('main :is(td, dd, .figure)'));
      await page.locator('main [aria-busy=true]').first().waitFor({ state: 'detached' });
      for (const [language, other] of [['en', '中文'], ['zh', 'English']]) {
        assert.deepEqual(await page.evaluate(misplacedAmounts), [], `${name} in ${language}`);
        const folder = process.env.CONSOLE_SCREENSHOTS;
        if (folder) await page.screenshot({ path: join(folder, `375-${name}-${language}.png`), fullPage: true });
        await user.button(other).dispatchEvent('click');
      }
    }
  });
});
