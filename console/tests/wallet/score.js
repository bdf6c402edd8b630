import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MARKUP } from '../support/browser.js';
import { fen } from '../support/demo.js';
import { onPhone, signedIn } from '../support/phone.js';
import { api, balanceOf, customer, dateIn, service } from '../support/secure.js';

test('Wallet Pay Score: open it, confirm, return and pay orders, appeal, and authorize a service', async () => {
  const me = await customer('Zhou');
  const order = async (body) => (await api('service-orders', { out_order_no: 'R-1', risk_fund: fen(9900), ...body })).resource;
  const rental = await order({ service: await service('Power banks', 'deposit_free'), description: MARKUP });
  const coat = await order({ service: await service('Boutique', 'use_first'), pay_later: true });
  await onPhone(await signedIn(me, '/score'), { refusals: [/\/score$/, /:authorize$/, /:return$/] }, async (phone) => {
    await phone.fill({ 'Date of birth': '1990-05-17' });
    await phone.audit('open-score');
    await phone.tap('Open my Pay Score');
    await phone.sees('Good standing');

    await phone.goTo(rental.replace('service-orders', '/order'));
    await phone.sees(MARKUP);
    assert(await phone.main.getByText('信用支付').evaluate((mark) => parseFloat(getComputedStyle(mark).fontSize) >= 14));
    await phone.audit('order');
    await phone.tapWhileFrozen('Confirm the order', me);
    await phone.tap('Confirm the order');
    await phone.approve(/信用支付.* ¥99\.00 To Power banks .* Deposit ¥99\.00 Waived if/);
    await phone.sees(/^Waived$/);

    await phone.goTo(coat.replace('service-orders', '/order'));
    await phone.sees('Estimated cost');
    await phone.tap('Confirm the order');
    await phone.approve(/To Boutique/);
    await api(`${coat}:complete`, { items: [{ name: 'Scarf', amount_minor: 3900 }, { name: 'Hat', amount_minor: 2000 }], total_minor: 5900 });
    await phone.sees(new RegExp(`${await dateIn(7)} 00:00\\s*Until then, you can return the goods`));
    await phone.tap('Return the goods');
    await phone.fill({ 'Value of the goods': '60' });
    await phone.tap('Ask for the return');
    await phone.sees('at most ¥59.00');
    await phone.audit('return');
    await phone.fill({ 'Value of the goods': '20' });
    await phone.losingAnswer(/:return$/, () => phone.tap('Ask for the return'));
    await phone.sees('You asked to return ¥20.00');
    await phone.sees(`${await dateIn(14)} 00:00`);
    await phone.audit('pay-later-order');
    await api(`${coat}:return`, { amount_minor: 2000 });
    await phone.sees('Returned goods');
    await phone.tapWhileFrozen('Pay now', me);
    await phone.tap('Pay now');
    await phone.approve(/¥39\.00 To Boutique .* From Balance Fee Free/);
    await phone.sees('Finished');
    assert.equal(await balanceOf(me), 996_100);

    await api(`${me}/score:complain`, { case_id: 'C-1' });
    await phone.tap('Back');
    await phone.page.getByRole('img', { name: 'Your score over time' }).waitFor();
    await phone.sees('complaints 1');
    await phone.audit('score');
    await phone.tap('Complaint');
    await phone.fill({ 'What happened': 'I returned it on time.' });
    await phone.audit('appeal');
    await phone.tap('Submit the appeal');
    await phone.sees('Appeal: Submitted');
    assert.equal((await api(`${me}/score`)).incidents[0].appeal.statement, 'I returned it on time.');

    await phone.tap('Power banks', 'Authorize this service');
    await phone.fill({ 'At most each day': '150' });
    await phone.audit('authorize');
    await phone.tap('Authorize');
    await phone.losingAnswer(/:authorize$/, () => phone.approve(/To Power banks .* Each day ¥150\.00 Valid for 90 days/));
    await phone.sees(/Power banks\s*Pay Score service · ¥150\.00 a day/);
  });
});
