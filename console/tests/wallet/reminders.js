import assert from 'node:assert/strict';
import { test } from 'node:test';
import { onPhone, signedIn } from '../support/phone.js';
import { advanceTo, api, balanceOf, customer, dateIn } from '../support/secure.js';

test('Wallet reminders: set and share one, plan dated repayments, and get an autopay day that is in time', async () => {
  // Other tests have paid the usual card's bill.
  const me = await customer('Lin', (account) => api(`${account}/cards`, { bank: 'sim', number: '4012888888881881', label: 'Travel' }));
  const [, { name: card }] = (await api(`${me}/customer`)).cards;
  const partner = await customer('Wang');
  const route = `/card/${card.split('/').pop()}`;
  const [yesterday, tomorrow, late] = [await dateIn(-1), await dateIn(1), await dateIn(12)];
  await onPhone(await signedIn(me, route), { refusals: [/:remind$/, /:plan$/, /:share-reminder$/] }, async (phone) => {
    await phone.tap('Remind me', 'Reminder 3 days before');
    await phone.fill({ 'Phone number': me });
    await phone.tap('Share');
    await phone.sees('That is your own account.');
    await phone.fill({ 'Phone number': partner });
    await phone.tap('Share');
    await phone.losingAnswer(/:share-reminder$/, () => phone.approve(/Card Travel \(1881\) With Wang/));
    await phone.sees('Wang');
    await phone.fill({ 'Days before': '10' });
    await phone.audit('reminder');
    await phone.losingAnswer(/:remind$/, () => phone.tap('Save'));
    await phone.sees('10 days before');
    await phone.goTo('/');
    await phone.tap('Travel (1881) Pay by');

    await phone.tap('Autopay');
    const due = /\d{4}-\d\d-\d\d/.exec(await phone.main.getByText('The current bill is due on').innerText())[0];
    await phone.page.waitForFunction((day) => document.querySelector('[type=number]').valueAsNumber === day, new Date(Date.parse(due) - 3 * 86_400_000).getUTCDate());
    assert.equal(await phone.main.getByText('too late').count(), 0);
    await phone.fill({ 'Day of the month': late.slice(8) });
    await phone.sees('too late for the current bill');

    await phone.tap('Back', 'Planned repayments');
    await phone.fill({ Date: yesterday, Amount: '600' });
    await phone.tap('Plan a repayment');
    await phone.sees('Choose a date from');
    await phone.fill({ Date: tomorrow });
    await phone.tap('Plan a repayment');
    await phone.losingAnswer(/:plan$/, () => phone.approve(/To Travel \(1881\) From Balance/));
    await phone.tap('Planned repayments');
    await phone.fill({ Date: late, Amount: '400' });
    await phone.sees('too late for the current bill');
    await phone.audit('card-plan');
    await phone.tap('Plan a repayment');
    await phone.approve(new RegExp(`${tomorrow} ¥600.00 ${late} ¥400.00`));
  });

  await advanceTo(tomorrow);
  await onPhone(await signedIn(me, '/notices'), {}, async (phone) => {
    await phone.tap('A card bill is due', 'Planned repayments', 'Cancel the plan');
    await phone.control('Cancel the plan').waitFor({ state: 'detached' });
    assert.deepEqual([await balanceOf(me), (await api(card)).plan], [940_000, undefined]);
    await phone.tap('Back', 'Reminder', 'Stop');
    await phone.control('Stop').waitFor({ state: 'detached' });
    await phone.tap('Turn off');
    await phone.control('Remind me').waitFor();
    await phone.page.goto(await signedIn(partner, '/notices'));
    await phone.sees(/Their card bill is due\s*Lin/);
  });
});
