import assert from 'node:assert/strict';
import { test } from 'node:test';
import { onPhone, signedIn } from '../support/phone.js';
import { api, balanceOf, customer, merchant } from '../support/secure.js';

test('Wallet handles: pay everything to a phone number, then close the wallet and lose the answer', async () => {
  const [me, friend] = [await customer('Lin'), await merchant('Jun')];
  await api(`${me}/handle:set`, { handle: 'lin' });
  await api(`${friend}/handle:set`, { handle: '+12025550142' });
  await onPhone(await signedIn(me, '/me'), { refusals: [/\/v1\//] }, async (phone) => {
    const find = (text) => phone.fill({ 'Phone number': text }).then(() => phone.tap('Continue'));
    await phone.sees('Others can pay you at lin');
    await phone.tap('Home', 'Transfer');
    for (const [text, error] of [['202*', 'Enter a whole phone number'], ['@Lin', 'your own wallet'], ['+1 202 555 0143', 'Nobody has this']]) {
      await find(text);
      await phone.sees(error);
    }
    await phone.audit('handle-not-found');
    await find('+1 (202) 555-0142');
    await phone.sees('Jun');
    await phone.fill({ Amount: '10000' });
    await phone.tap('Continue');
    await phone.pay(/¥10,000\.00 To Jun/);
    assert.equal(await balanceOf(friend), 1_000_000);

    await phone.tap('Me', 'Close the wallet', 'Close it for good');
    await phone.page.route(/:sweep$/, (route) => route.fetch().then(() => route.abort()), { times: 1 });
    await phone.approve(/Close the wallet/);
    await phone.sees('This wallet is closed.');
    assert.doesNotMatch(await phone.page.evaluate(() => JSON.stringify(localStorage)), /pcs_|sweep/);
  });
});
