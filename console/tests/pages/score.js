import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MARKUP, visit } from '../support/browser.js';
import { api, fen } from '../support/demo.js';

test('Pay Score: run an order, and appeal against a complaint', () =>
  visit('score', {}, async (user) => {
    await user.sees('590', user.panel('Score'));
    const service = (await api('services?account=acc_powerbank')).data[0].name.split('/')[1];
    await user.act('Create a service order', { service, number: 'R-1' });
    await user.act(user.button('Confirm', user.row('R-1')));
    await user.act(user.button('Complete', user.row('R-1', 'waived')), { item: 'Rental', amount: '4.50' }, { message: /and paid|still to be collected/ });
    await user.row('R-1', 'Done', '¥4.50').waitFor();
    await user.act('Create a service order', { service, number: 'R-2' });
    await user.act(user.button('Cancel', user.row('R-2')), {}, { message: 'Cancel order R-2' });
    await user.row('R-2', 'Revoked').waitFor();

    const [boutique] = (await api('services?account=acc_boutique')).data;
    const { resource: coat } = await api('service-orders', { service: boutique.name, out_order_no: 'P-9', risk_fund: fen(900), pay_later: true });
    await api(`${coat}:confirm`, { customer_account: 'acc_lan', password: '246810' });
    await api(`${coat}:complete`, { items: [{ name: 'Coat', amount_minor: 900 }], total_minor: 900 });
    await api(`${coat}:return`, {}, (await api('accounts/acc_lan/sessions', {})).secret);
    await user.act(user.button('Confirm return', user.row('P-9')), {}, { message: 'Confirm the return' });
    await user.row('P-9', 'Revoked').waitFor();

    await user.act('Record a complaint', { id: 'C-1' });
    await user.row('Complaint', '−').waitFor();
    await user.act('Appeal', { statement: MARKUP });
    await user.row('Submitted', MARKUP).waitFor();
    await user.act('Decide the appeal', { decision: 'D-1' });
    await user.row('Appeal upheld', '+16').waitFor();
    const curve = user.page.getByRole('img', { name: 'The score after each change' });
    await curve.locator('title', { hasText: 'Appeal upheld' }).waitFor({ state: 'attached' });
    assert.match(await curve.textContent(), /Green.*Yellow.*Red/s);
    await user.audit('score');
  }));
