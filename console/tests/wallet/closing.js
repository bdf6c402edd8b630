import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MARKUP } from '../support/browser.js';
import { onPhone, signedIn } from '../support/phone.js';
import { PASSWORD, api, bindDeclinedCard, customer } from '../support/secure.js';

test('Wallet closing: object to a notice, find the money after a declined withdrawal and a declined payout, and claim it', async () => {
  const me = await customer('Lin', bindDeclinedCard);
  await api(`${me}/closure:force`, {});
  await onPhone(await signedIn(me), { refusals: [/:object$/, /:claim$/] }, async (phone) => {
    await phone.sees('This follows a risk review.');
    await phone.tap('Withdraw');
    await phone.tap('Withdraw all');
    await phone.sees('This wallet is frozen.');
    await phone.audit('frozen-withdrawal');
    await phone.tap('Back', 'Object');
    await phone.fill({ 'Why it should stay open': `Mine.\n${MARKUP}` });
    await phone.audit('object');
    await phone.losingAnswer(/:object$/, () => phone.tap('Object'));
    await phone.sees('Your objection is under review');
    assert.equal((await api(`${me}/closure`)).notice.objection, `Mine. ${MARKUP}`);
    await api(`${me}/closure:dismiss`, {});
    await phone.tap('Back', 'Your objection');
    await phone.sees(/Your objection was dismissed\s*Mine/);
    await api(`${me}/closure:cancel`, {});

    await phone.page.goto(await signedIn(me, '/withdraw'));
    await phone.fill({ Amount: '10000' });
    await phone.choose('Blocked');
    await phone.tap('Continue');
    await phone.sees('¥10,010.00 is needed with the fee');
    await phone.tap('Withdraw all');
    await phone.type(/¥9,990\.01 To Blocked .* ¥10,000\.00 in all/);
    await phone.submit();
    await phone.sees('The money went back to your balance.', phone.sheet);
    await phone.tap('Done', 'Me', 'Close the wallet');
    await phone.choose('Blocked');
    await phone.tap('Close it for good');
    await phone.approve(/¥10,000\.00 To Blocked/);
    await phone.tap('Payout to your card');
    await phone.sees('The money is kept for you.');
    await phone.sees(/^Blocked \(4444\)$/);
    await phone.audit('declined-payout');
    await phone.tap('Back');
    await phone.sees(/Spending\s*¥0\.00\s*Income\s*¥0\.00/);
    await phone.tap('Home');
    await phone.sees('¥10,000.00 is kept for you');
    await phone.audit('closed');

    await phone.tap('Claim it');
    await phone.fill({ Amount: '10000.01' });
    await phone.tap('Continue');
    await phone.sees('at most ¥10,000.00');
    await phone.audit('claim');
    await phone.fill({ Amount: '7000' });
    await phone.tap('Continue');
    await phone.losingAnswer(/:claim$/, () => phone.approve(/¥7,000\.00 To Salary \(0005\) Fee Free/));
    await phone.sees('¥3,000.00 is kept for you');
    await phone.tap('Payout to your card');
    await phone.sees('Successful');
  });
});

test('Wallet closing: a wallet that is closed without a card names its sweep, and offers nothing that it cannot do', async () => {
  const me = await customer('Lin');
  await api(`${me}/handle:set`, { handle: 'lin.leaves' });
  await onPhone(await signedIn(me, '/me'), {}, async (phone) => {
    await phone.sees('Others can pay you at');
    await phone.sees('Your reference for bank transfers: RF');
    await api(`${me}/closure:sweep`, { password: PASSWORD });
    await phone.goTo('/bills');
    await phone.sees('Wallet closed');
    await phone.sees(/Spending\s*¥0\.00/);
    await phone.tap('Me');
    await phone.control('Close the wallet').waitFor({ state: 'detached' });
    assert.doesNotMatch(await phone.main.innerText(), /Others can pay you/);
    await phone.tap('Mandates');
    await phone.sees('its mandates take no money');
    await phone.goTo('/household');
    await phone.sees('This wallet is closed.');
    await phone.audit('closed-household');
  });
});
