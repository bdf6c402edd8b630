import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MARKUP } from '../support/browser.js';
import { fen } from '../support/demo.js';
import { onPhone, signedIn } from '../support/phone.js';
import { advanceTo, api, balanceOf, bindDeclinedCard, customer, dateIn, grantCredit, merchant } from '../support/secure.js';

const lineOf = (account) => `${account}/credit-lines/pay-later`;

test('Wallet servicing', async (context) => {
  const shop = await merchant('Teahouse');
  const buy = async (account, amount) => (await api(`${lineOf(account)}:pay`, { payee: shop, amount: fen(amount) })).resource;
  let purchase;
  const punctual = await customer('Chen', async (account) => {
    await grantCredit(account);
    await buy(account, 120_000);
  });
  const late = await customer('Zhou', async (account) => {
    await grantCredit(account);
    await bindDeclinedCard(account);
    await api(`${lineOf(account)}:draw`, { amount: fen(100_000) });
    purchase = await buy(account, 300_000);
  });

  await context.test('dispute a purchase, fail to repay, and count no loan as income', async () =>
    onPhone(await signedIn(late, '/bills'), { refusals: [/:dispute$/, /\/postings\?/] }, async (phone) => {
      await phone.sees(/Income\s*¥0\.00/);
      await phone.openAfterOutage('From credit', /\/postings\?/);
      await phone.tap('Pay Later', 'Teahouse', 'Dispute this purchase');
      await phone.fill({ 'What happened': '货'.repeat(67) });
      await phone.tap('Submit the dispute');
      await phone.sees('66 Chinese characters');
      await phone.audit('dispute');
      await phone.fill({ 'What happened': MARKUP });
      await phone.losingAnswer(/:dispute$/, () => phone.tap('Submit the dispute'));
      await phone.sees('The lender should decide by');
      await phone.audit('activity');
      await phone.tap('Back', 'Repay everything');
      await phone.sees('You dispute ¥3,000.00');
      await phone.tap('Continue');
      await phone.type(/¥4,000\.00 .* Disputed ¥3,000\.00 Not due, but repaid too/);
      await phone.control('Close', phone.sheet).click();
      await phone.tap('Repay without it');
      await phone.sees('Up to ¥1,000.00');
      await phone.fill({ Amount: '500' });
      await phone.choose('Blocked');
      await phone.tap('Continue');
      await phone.type(/¥500\.00/);
      await phone.submit();
      await phone.sees('has not changed what you owe', phone.sheet);
      await phone.tap('Done');
      await phone.sees(/^¥500\.00$/, phone.main.locator('s'));
    }));

  await advanceTo((await api(lineOf(late))).next_bill_date);
  await context.test('convert a bill, prepay the plan and settle it', async () =>
    onPhone(await signedIn(punctual, '/credit'), { refusals: [/:convert$/, /:prepay$/, /\/quote\?/] }, async (phone) => {
      await phone.tap('Bill to pay', 'Pay in instalments');
      await phone.choose(/× 6 months/);
      await phone.audit('convert');
      await phone.tapWhileFrozen('Continue', punctual);
      await phone.tap('Continue');
      await phone.losingAnswer(/:convert$/, () => phone.approve(/Amount ¥1,200\.00 Plan 6 months First ¥209\.00.* Cost ¥54\.00/));
      await phone.tap('6 of 6 months');
      await phone.sees('¥200.00 + ¥9.00 cost');
      await phone.audit('plan');
      await phone.tap('Repay early');
      await phone.choose('to pay less a month');
      await phone.fill({ Amount: '1300' });
      await phone.tap('See the price');
      await phone.sees('out of range');
      await phone.fill({ Amount: '600' });
      await phone.audit('prepay');
      await phone.tapWhileFrozen('See the price', punctual);
      await phone.tap('See the price');
      await phone.losingAnswer(/:prepay$/, () => phone.pay(/¥600\.00 .* Months left 6 ¥104\.50 next/));
      await phone.tap('Repay early', 'See the price');
      await phone.pay(/¥600\.00 To Pay Later/);
      await phone.sees('Repaid early');
      assert.equal(await balanceOf(punctual), 880_000);
    }));

  // Into the next cycle, so that a newer bill with a later due date follows the overdue one.
  const { open_bills: [{ due_date }], next_bill_date } = await api(lineOf(late));
  await advanceTo(next_bill_date);
  await context.test('be overdue, ask for restructuring, and hear of the decisions', async () =>
    onPhone(await signedIn(late, '/credit'), { refusals: [/:request-restructuring$/, /\/(marks|cases)\?/, /\/pay-later$/] }, async (phone) => {
      await phone.sees(/Overdue for 2\d days/);
      await phone.sees(`Was due on ${due_date}`);
      assert.doesNotMatch(await phone.main.innerText(), /Available/);
      await phone.audit('overdue');
      await phone.tap('Pay Later', 'Trouble repaying?');
      await phone.sees(/Costs at most\s*¥75\.00/);
      await phone.fill({ 'Months that you propose': '5', 'Your reason': 'I lost my job.' });
      await phone.sees('¥200.00 +');
      await phone.audit('restructure');
      await phone.tap('Accept and send');
      await phone.losingAnswer(/:request-restructuring$/, () => phone.approve(/Principal ¥1,000\.00 Plan 5 months Costs at most ¥\d\d\.\d\d If granted today/));
      await phone.sees(`An answer is due by ${await dateIn(10)}`);
      await phone.sees('Costs at most');

      await api(`${lineOf(late)}:restructure`, { instalments: { periods: 5, pricing: 'daily' } });
      await api(`${purchase}:decide-dispute`, { is_upheld: true, reason: 'No proof of delivery' });
      await api(`${lineOf(late)}:set-terms`, { daily_interest_ppm: 425, reason: 'Review' });
      await phone.goTo('/notices');
      await phone.sees('Your debt was restructured');
      await phone.sees('Your interest rate changed');
      await phone.openAfterOutage('Your dispute was upheld', /\/cases\?/);
      await phone.sees('No proof of delivery');
      await phone.audit('decisions');
      await phone.openAfterOutage('Your interest rate changed', /\/pay-later$/);
      await phone.sees(/0\.0425% a day\s*Penalty\s*0\.05% a day/);
      await phone.audit('rates');
      await phone.tap('Back');
      await phone.openAfterOutage('Credit record', /\/marks\?/);
      await phone.sees('Restructured');
      await phone.audit('record');
    }));
});
