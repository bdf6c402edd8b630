import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fen } from '../support/demo.js';
import { onPhone, signedIn } from '../support/phone.js';
import { PASSWORD, api, balanceOf, customer, dateIn, merchant } from '../support/secure.js';

test('Wallet household bills: link a number, pay one bill by mandate and one over its cap by hand', async () => {
  const [me, biller, due_date] = [await customer('Lin'), await merchant('Spring Water'), await dateIn(10)];
  await api(`${biller}/biller:set`, { kind: 'water' });
  await onPhone(await signedIn(me), { refusals: [/household$/, /bill-links$/, /standing-authorizations$/, /:pay$/] }, async (phone) => {
    await phone.openAfterOutage('Utilities', /household$/);
    await phone.tap('Link a customer number');
    await phone.choose('Spring Water');
    await phone.fill({ 'Customer number': '2048 1234' });
    await phone.audit('add-bill-link');
    await phone.losingAnswer(/bill-links$/, () => phone.tap('Link'));
    await phone.sees('20481234 · Autopay off');
    const [{ name: bill_link }] = (await api(`${me}/household`)).links;
    for (const amount of [4680, 25_000]) await api('charges', { merchant_account: biller, amount: fen(amount), bill_link, due_date, memo: 'Water' });

    await phone.tap('Spring Water');
    await phone.fill({ 'At most each month': '100' });
    await phone.audit('bill-link');
    await phone.tap('Turn on autopay');
    await phone.losingAnswer(/standing-authorizations$/, () => phone.approve(/Spring Water.*20481234 From Balance Each month ¥100.00/));
    await phone.sees('Autopay has not paid this');
    await phone.main.getByText('¥46.80').waitFor({ state: 'detached' });
    await phone.audit('household');

    await phone.goTo('/notices');
    await phone.sees('A household bill was paid');
    await phone.tap('A bill is over your autopay cap');
    await phone.sees(due_date);
    await phone.audit('household-bill');
    await phone.tap('Pay ¥250.00');
    await phone.losingAnswer(/:pay$/, () => phone.pay(/Spring Water/));
    assert.equal(await balanceOf(me), 1_000_000 - 29_680);

    await phone.goTo('/mandates');
    await phone.sees('up to ¥100.00 a month');
    await phone.goTo('/household');
    await phone.sees('No unpaid bills.');
    await phone.tap('Spring Water', 'Turn off');
    await phone.control('Turn on autopay').waitFor();
    await phone.tap('Remove this number');
    await phone.sees('Link your customer number');
  });
});

test('Wallet household bills: a new password ends autopay, which is said before and pinned until it is on again', async () => {
  const [me, biller] = [await customer('Lin'), await merchant('Spring Water')];
  await api(`${biller}/biller:set`, { kind: 'water' });
  const { name: link } = await api(`${me}/bill-links`, { biller_account: biller, customer_number: '2048' });
  await api(`${me}/standing-authorizations`, { password: PASSWORD, scope: 'bills', payee: link, payment_max: fen(10_000) });
  await onPhone(await signedIn(me, '/password'), {}, (phone) => phone.sees('This also ends the autopay of your household bills.'));

  await api(`${me}/password:set`, { old_password: PASSWORD, new_password: '834159' });
  await onPhone(await signedIn(me, '/me'), {}, async (phone) => {
    await phone.goTo('/notices');
    await phone.sees(/A new password ended autopay\s*Spring Water/);
    await phone.tap('Back');
    await phone.control('Spring Water A new password ended autopay').waitFor();
    await phone.audit('autopay-ended');
    await phone.tap('Spring Water A new password ended autopay');
    await phone.fill({ 'At most each month': '100' });
    await phone.tap('Turn on autopay');
    await phone.type(/Spring Water/, '834159');
    await phone.submit();
    await phone.sees('Autopay on');
    await phone.tap('Back');
    await phone.sees('Opening balance');
    await phone.page.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
    assert.equal(await phone.main.getByText('Turn it on again').count(), 0);
  });
});
