import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { test } from 'node:test';
import { MARKUP, visit } from '../support/browser.js';
import { api, fen, open, shell } from '../support/demo.js';

const yuan = (minor) => `¥${(minor / 100).toLocaleString('en-US', { minimumFractionDigits: 2 })}`;

async function named(alias, display_name, opening) {
  const account = await open(alias, opening);
  await api(`${account}/payee:set`, { display_name });
  return account;
}

test('Customer: support goes from a phone number to the arrears in two steps', async () => {
  const [me, friend, shop] = [await named('acc_min', 'Chen Min', 50_000), await named('acc_pal', MARKUP, 50_000), await named('acc_dawn', 'Dawn Electronics')];
  await api(`${me}/handle:set`, { handle: '+12025550170' });
  await api(`${friend}/handle:set`, { handle: 'old.pal' });
  await shell(`printf '%s\\n' loan_id,account,principal,periods,model,start_date,paid_periods M-1,acc_min,8000,12,listed,2026-07-01,2 > arrears.csv
    paycore credit import arrears.csv --currency CNY --due-after-days 8`);
  const { resource: charge } = await api('charges', { merchant_account: shop, amount: fen(4_500) });
  await api(`${charge}:pay`, { payer_account: me, amount: fen(4_500) });
  await api('holds', { debit_account: me, credit_account: shop, amount: fen(3_000), ttl_ms: 3_600_000 });
  const offer = (amount) => api('offers', { sender_account: friend, receiver_account: me, amount: fen(amount) });
  await offer(2_000);
  await api(`${(await offer(1_000)).resource}:accept`, { receiver_account: me });
  const { past_due, owed, days_past_due } = await api(`${me}/credit-lines/cash-loan`);
  assert(past_due.amount > 0 && owed.amount > past_due.amount);

  await visit('overview', { refusals: [/\/v1\/accounts\/acc_old\.pal$/, /payees:find$/, /\/score$/] }, async (user) => {
    const { page } = user;
    const search = page.getByLabel('Phone, handle or id');
    const addresses = [];
    page.on('request', (request) => addresses.push(request.url()));

    await search.fill('+1 202-555-0170');
    await search.press('Enter');
    await user.sees(yuan(past_due.amount), user.panel('Account'));
    await user.audit('customer-found');
    await user.follow('Chen Min');

    await page.getByRole('heading', { name: 'Chen Min', level: 1 }).waitFor();
    const items = user.panel('Open items').locator('tbody tr');
    const arrears = user.row('Arrears', 'cash-loan', `${days_past_due} days overdue`, yuan(past_due.amount));
    await arrears.waitFor();
    assert((await arrears.boundingBox()).y < page.viewportSize().height, 'the arrears need scrolling');
    assert.deepEqual(addresses.filter((address) => /555-?0170/.test(address)), []);
    await user.sees(yuan(owed.amount), page.locator('dl').first());
    await user.row('Offer to accept', MARKUP, '¥20.00').waitFor();
    await user.row('Hold', 'Dawn Electronics', '¥30.00').waitFor();
    assert.equal(await items.count(), 3);
    await user.row('Dawn Electronics', 'Charge', '−¥45.00').waitFor();
    await user.row(MARKUP, 'Offer', '+¥10.00').waitFor();
    await user.panel('Timeline').getByRole('listitem').filter({ hasText: 'Offer accepted' }).getByText(MARKUP).waitFor();
    await user.audit('customer');
    await user.follow('Arrears');
    await user.panel('Borrower').waitFor();

    await user.goTo(shop);
    await user.sees('Chen Min', user.panel('Timeline'));
    await user.sees('Nothing is due or waiting.');
    for (const [term, text] of [['@Old.Pal', MARKUP], ['old.pal', '@old.pal'], ['+1 202 555 0171', 'Nothing matches exactly']]) {
      await search.fill(term);
      await search.press('Enter');
      await user.sees(`Results for ${term}`);
      await user.sees(text);
    }
  });
});

test('Customer: the page lists the device keys, and its timeline their changes', async () => {
  const account = await open('acc_keyed', 100);
  await api(`${account}/password:set`, { new_password: '246810' });
  await api(`${account}:protect`, {});
  async function enrol(label) {
    const public_key = generateKeyPairSync('ec', { namedCurve: 'P-256' }).publicKey.export({ type: 'spki', format: 'der' }).toString('base64url');
    return (await api(`${account}/device-keys`, { password: '246810', public_key, label })).name;
  }
  await enrol(MARKUP);
  await api(`${await enrol('Lost phone')}:revoke`, {});
  await visit('accounts/acc_keyed', {}, async (user) => {
    await user.sees(`${MARKUP} · app`, user.panel('Security'));
    assert.doesNotMatch(await user.panel('Security').innerText(), /Lost phone/);
    await user.sees('Device key enrolled', user.panel('Timeline'));
    await user.sees('Device key removed', user.panel('Timeline'));
    await user.audit('device-keys');
  });
});
