// Whatever interrupts a payment, the ledger shows it once.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fen } from '../support/demo.js';
import { Phone, onPhone, signedIn } from '../support/phone.js';
import { PASSWORD, api, balanceOf, customer, killGateway, merchant, startGateway } from '../support/secure.js';

const PAY = /:pay$/;

test('Wallet interrupted: a double tap, a reload, a second tab, a new session and a killed gateway each pay once', async () => {
  const [me, other, shop] = [await customer('Lin'), await customer('Chen'), await merchant('Teahouse')];
  const route = shop.replace('accounts', '/pay');
  const paid = async () => (await api(`${me}/postings`)).data.filter(({ side }) => side === 'debit').map(({ amount }) => amount.amount / 100).reverse();

  await onPhone(await signedIn(me), { refusals: [/\/v1\//] }, async (phone) => {
    const { page } = phone;
    async function prepare(amount, on = phone) {
      await on.goTo(route);
      await on.fill({ Amount: amount });
      await on.control('Continue').dblclick();
      await on.type(new RegExp(`¥${amount}\\.00 To Teahouse`));
    }
    /** Submits, and holds the payment for good: before it reaches the gateway, or once that has answered. */
    async function submitAndHold(isDelivered) {
      const held = new Promise((resolve) => page.route(PAY, async (call) => resolve(isDelivered ? call.fetch().then(() => call) : call), { times: 1 }));
      await phone.submit();
      return held;
    }
    // A second payment would be covered too, so only the wallet can prevent it.
    await api(`${me}/standing-authorizations`, {
      scope: 'account', payee: shop, payment_max: fen(1000), day_max: fen(10_000), password: PASSWORD,
    });

    await prepare('1');
    await phone.sheet.locator('form .primary').evaluate((button) => [button.click(), button.click()]);
    await phone.closeReceipt();
    assert.deepEqual(await paid(), [1]);

    for (const [amount, isDelivered] of [['2', true], ['3', false]]) {
      await prepare(amount);
      await submitAndHold(isDelivered);
      assert.doesNotMatch(await page.evaluate(() => JSON.stringify([localStorage, sessionStorage])), new RegExp(`"${PASSWORD}`));
      await page.reload();
      await phone.sees('Successful', phone.sheet);
      await page.reload();
      await phone.closeReceipt();
    }
    assert.deepEqual(await paid(), [1, 2, 3]);

    const tab = new Phone(await page.context().newPage());
    await tab.page.goto(page.url());
    await prepare('9', tab);
    await prepare('4');
    const waiting = await submitAndHold(true);
    await tab.submit();
    await tab.sees('¥4.00', tab.sheet);
    await tab.closeReceipt();
    await tab.page.close();
    await waiting.abort();
    await phone.closeReceipt();
    assert.deepEqual(await paid(), [1, 2, 3, 4]);

    await prepare('5');
    await submitAndHold(false);
    await page.goto(await signedIn(other));
    await phone.sees('¥10,000.00');
    assert.equal(await phone.sheet.count(), 0);
    await page.goto(await signedIn(me));
    await phone.sees('¥5.00', phone.sheet);
    await phone.closeReceipt();

    await prepare('6');
    const answered = await submitAndHold(true);
    await killGateway();
    await answered.abort();
    await phone.sees('Checking the result', phone.sheet);
    await phone.audit('checking');
    await startGateway();
    await phone.closeReceipt();
    assert.deepEqual([await paid(), await balanceOf(other)], [[1, 2, 3, 4, 5, 6], 1_000_000]);
  });
});
