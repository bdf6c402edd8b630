import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MARKUP } from '../support/browser.js';
import { onPhone, signedIn } from '../support/phone.js';
import { api, balanceOf, cardCode, customer } from '../support/secure.js';

test('Wallet cards: bind, label, repay with and without a fee, and set autopay', async () => {
  const me = await customer('Lin');
  await onPhone(await signedIn(me, '/cards'), { refusals: [/:confirm$/] }, async (phone) => {
    await phone.tap('Add a card');
    await phone.fill({ 'Card number': '4111 1111 1111 1111', 'Holder’s name': 'Test Holder', Label: MARKUP });
    await phone.audit('add-card');
    await phone.tap('Continue');
    await phone.approve(/Card \*+ 1111/);
    await phone.fill({ Code: '0000' });
    await phone.tap('Add the card');
    await phone.sees('Wrong code. Attempts left: 2.');
    await phone.fill({ Code: await cardCode('1111') });
    await phone.tap('Add the card');
    await phone.sees(MARKUP);
    await phone.audit('cards');
    await phone.sees('Credit card');
    await phone.tap('Salary Debit card');
    await phone.sees('A debit card has no bill');
    await phone.tap('Back');

    await phone.tap(MARKUP);
    await phone.fill({ Label: 'Travel' });
    await phone.tap('Save the label');
    await phone.sees('Travel');
    await phone.sees(/^¥5,000\.00 left\s*of ¥5,000\.00 a month/);
    await phone.tap('Repay', 'The minimum');
    const minimum = await phone.main.getByLabel('Amount').inputValue();
    await phone.audit('repay-card');
    await phone.tap('Continue');
    await phone.pay(/To Travel \(1111\) From Balance Fee Free/);
    assert.equal(await balanceOf(me), 1_000_000 - Number(minimum.replace('.', '')));

    await phone.tap('Repay');
    await phone.fill({ Amount: '50000.01' });
    await phone.choose('Salary');
    await phone.tap('Continue');
    await phone.sees('One payment with this card can be at most ¥50,000.00.');
    await phone.fill({ Amount: '6000' });
    await phone.tap('Continue');
    await phone.pay(/¥6,000\.00 To Travel \(1111\) From Salary \(0005\) Fee ¥1\.00 ¥6,001\.00 in all/);
    assert.deepEqual((await api(`${me}/repayments`)).data.map(({ state, fee }) => [state, fee.amount]), [['done', 0], ['done', 100]]);
    await phone.sees(/^¥0\.00 left/);

    await phone.tap('Autopay');
    await phone.fill({ 'Day of the month': '8' });
    await phone.choose('A fixed amount');
    await phone.main.getByRole('textbox').fill('300');
    await phone.audit('autopay');
    await phone.tap('Turn on');
    await phone.approve(/¥300\.00 On day 8 of each month From Balance/);
    await phone.sees(/A fixed amount · next on 2027-\d\d-08/);
    await phone.audit('card');
    await phone.tap('Remove this card', 'Yes, remove it');
    await phone.control('Add a card').waitFor();
    assert.equal((await api(`${me}/customer`)).cards.length, 1);
  });
});
