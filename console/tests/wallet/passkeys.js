import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fen } from '../support/demo.js';
import { confirm, confirmAndHold, onPasskeyPhone, sendSigned } from '../support/passkey.js';
import { PASSWORD, api, balanceOf, customer, merchant } from '../support/secure.js';

test('Wallet passkeys: a customer enrols at a checkout, sends an envelope, opens it in two calls, and pays a checkout', async () => {
  const shop = 'https://shop.example/thanks';
  const [me, teahouse] = [await customer('Lin'), await merchant('Teahouse', shop)];
  const charge = async (amount) => (await api('charges', { merchant_account: teahouse, amount: fen(amount) })).resource;
  const [first, second] = [await api(await charge(1000)), await charge(2000)];
  // The expiry must follow the ledger's clock, which is not the browser's.
  await api('clock:advance', { duration_ms: 400_000 });

  await onPasskeyPhone(me, '/sessions', { shop }, async (phone) => {
    const { page, sheet } = phone;
    await phone.sees('This device');
    const wallet = page.url().split('#')[0];
    await page.goto(wallet + new URL(first.checkout_url).hash);
    await phone.tap('Pay ¥10.00');
    await phone.type(/¥10\.00 To Teahouse/);
    await phone.submit();
    await phone.sees('Successful', sheet);
    await phone.tap('Done');
    await phone.sees('Pay faster next time', sheet);
    await phone.audit('passkey-offer');
    await phone.tap('Set up a passkey');
    await phone.sees('Your passkey is ready', sheet);
    assert.doesNotMatch(await page.evaluate(() => JSON.stringify([localStorage, sessionStorage])), new RegExp(`"${PASSWORD}`));
    await phone.tap('Done');
    await page.waitForURL(`${shop}**`);

    await page.goto(`${wallet}#/envelopes`);
    await phone.fill({ Total: '100', Shares: '100', Greeting: '恭喜发财 🧧' });
    await phone.sees('¥9,990.00 available');
    const sending = await phone.callsOf(async () => {
      await phone.tap('Put the money in');
      await confirm(phone, /¥100\.00 To Whoever opens the link/);
      await page.getByLabel('Link').waitFor();
    });
    // Only a test clock is read for each signature.
    assert.deepEqual(sending.slice(0, 3), [`GET ${me}/security`, 'GET clock', 'POST envelopes']);
    const route = new URL(await page.getByLabel('Link').inputValue()).hash.slice(1);
    const envelope = route.replace('/envelope', 'envelopes');
    assert.equal((await api(envelope)).greeting, '恭喜发财 🧧');

    await phone.goTo(second.replace('charges', '/checkout'));
    await phone.tap('Pay ¥20.00');
    await phone.control('Confirm with your passkey').waitFor();
    await phone.audit('passkey-sheet');
    const { route: held, signed } = await confirmAndHold(phone, /:pay$/);
    const changed = { ...signed, body: signed.body.replace(second, await charge(2000)) };
    assert.equal((await sendSigned(changed)).body.code, 'SIGNATURE_INVALID');
    await held.continue();
    await phone.closeReceipt();
    await phone.sees(/^Paid$/);
    assert.equal((await sendSigned(signed)).body.replayed, true);
    assert.equal(await balanceOf(me), 1_000_000 - 1000 - 10_000 - 2000);

    for (const name of ['Chen', 'Zhou', 'Wang']) await api(`${envelope}:claim`, { receiver_account: await merchant(name) });
    await onPasskeyPhone(await customer('Mei'), '/sessions', {}, async (friend) => {
      await friend.sees('This device');
      await friend.page.clock.install();
      const opening = await friend.callsOf(async () => {
        await friend.goTo(route);
        await friend.control('Open').waitFor();
        await friend.page.clock.runFor(60_000);
        await friend.tap('Open');
        await friend.sees('Added to your balance');
        await friend.page.clock.runFor(60_000);
        await friend.audit('envelope-opened');
      });
      assert.deepEqual(opening, [`GET ${envelope}?stale_ok=true`, `POST ${envelope}:claim`]);
    });
  });
});
