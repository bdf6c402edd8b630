// What support staff use: the search, the overview, reasons, and an account's credentials.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MARKUP, visit } from '../support/browser.js';
import { api, fen, open, origin, shell } from '../support/demo.js';

const idOf = (name) => name.split('/').at(-1);

test('Support: a closed wallet shows its unclaimed money, which blocks its erasure', async () => {
  const wallet = await open('acc_leaver', 300_000);
  await api(`${wallet}/closure:sweep`, {});
  await visit(wallet, { refusals: [/:erase$/] }, async (user) => {
    await user.sees(/Unclaimed\s*¥3,000\.00/, user.panel('Closure'));
    await user.isRefused('Erase personal data', {}, 'cannot be erased while it has unclaimed money');
  });
});

test('Support: a wallet gets a handle, and is erased after its close', async () => {
  const wallet = await open('acc_forgotten');
  await visit(wallet, {}, async (user) => {
    await user.act('Set the handle', { handle: '+1 202 555 0199' });
    await user.sees('+12025550199', user.panel('What payers see'));
    await api(`${wallet}:close`, {});
    await user.act('Erase personal data', {});
    await user.sees('Personal data erased', user.panel('Closure'));
  });
});

test('Support: one search finds any id, alias or order number', async () => {
  const [buyer, seller] = [await open('acc_seeker', 100_000), await open('acc_seeker_stall')];
  const create = async (path, body) => (await api(path, body)).resource;
  const leg = (amount) => ({ debit_account: buyer, credit_account: seller, amount: fen(amount) });
  const charge = await create('charges', { merchant_account: seller, amount: fen(1_100), out_trade_no: 'A|7*', memo: MARKUP });
  await api(`${charge}:pay`, { payer_account: buyer, amount: fen(1_100) });
  await api(`${charge}:refund`, { amount: fen(120), out_refund_no: 'ref_7' });
  const refund = (await api(`${seller}/refunds/ref_7`)).name;
  const card = await create(`${buyer}/cards`, { bank: 'sim', number: '4111111111111111' });
  const [service] = (await api('services')).data;
  const order = await create('service-orders', { service: service.name, out_order_no: 'S-7', risk_fund: fen(130) });
  await shell('paycore credit open acc_seeker --limit 5000 --decision app-7');
  const searches = [
    ['A|7*', 'Charge', MARKUP],
    ['ref_7', 'Refund', '¥1.20'],
    ['S-7', 'Service order', '¥1.30'],
    [charge, 'Charge', 'A|7*'],
    [idOf(refund), 'Refund', 'ref_7'],
    [idOf(order), 'Service order', 'S-7'],
    [idOf((await api('transfers', leg(140))).transfer), 'Transfer', '¥1.40'],
    [idOf(await create('transactions', { legs: [leg(150), leg(1)] })), 'Transaction', '¥1.50'],
    [idOf(await create('holds', { ...leg(160), ttl_ms: 60_000 })), 'Hold', '¥1.60'],
    [idOf(await create('offers', { sender_account: buyer, receiver_account: seller, amount: fen(170) })), 'Offer', '¥1.70'],
    [idOf(await create('envelopes', { sender_account: buyer, amount: fen(180), share_count: 2, split: 'even' })), 'Red envelope', '¥1.80'],
    [idOf(await create('repayments', { payer_account: buyer, card, amount: fen(190) })), 'Bank payment', '¥1.90'],
    [`${buyer}/credit-lines/pay-later`, 'Credit line', '¥5,000.00'],
    [idOf(seller), 'Account', 'acc_seeker_stall'],
    [`acc_…${seller.slice(-8)}`, 'Account', 'acc_seeker_stall'],
    ['seeker', 'Account', 'acc_seeker'],
  ];

  await visit('search', { refusals: [/\/v1\/\w+\/[^?]+$/, /payees:find$/] }, async (user) => {
    const find = async (term) => {
      await user.page.getByLabel('Phone, handle or id').fill(` ${term} `);
      await user.button('Find').click();
      await user.sees(`Results for ${term}`);
    };
    for (const [term, kind, text] of searches) {
      await find(term);
      await user.sees(text, user.panel(kind));
    }
    await user.sees('acc_seeker_stall', user.panel('Similar aliases'));
    await user.audit('search');
    for (const term of ['chg_1', `chg_${'0'.repeat(32)}`, 'tr_9999-1-1', 'acc_', MARKUP]) {
      await find(term);
      await user.sees('Nothing matches exactly');
    }

    // The charge is older than the search reads, so it is found only with its merchant.
    let pages = 0;
    await user.page.route('**/v1/charges?*', (route) => route.fulfill({ json: { data: [], has_more: true, next_cursor: String(++pages) } }));
    await find('A|7*');
    await user.page.getByLabel('Merchant').fill('acc_seeker_stall');
    await user.button('Search again').click();
    await user.sees('¥11.00', user.panel('Charge'));
    assert.equal(pages, 5);
  });
});

test('Support: the overview sums volume, fees and balances by currency', async () => {
  const amount = (minor) => ({ amount: minor, currency: 'SGD' });
  const { resource: buyer } = await api('accounts', { currency_code: 'SGD', opening_balance: amount(100_000) });
  const { resource: seller } = await api('accounts', { currency_code: 'SGD' });
  await api('transfers', { debit_account: buyer, credit_account: seller, amount: amount(2_500) });
  await api('charges', { merchant_account: seller, amount: amount(7_700) });
  const { resource: charge } = await api('charges', { merchant_account: seller, amount: amount(20_000), is_shared: true });
  await api(`${charge}:pay`, { payer_account: buyer, amount: amount(20_000) });
  await api(`${charge}:refund`, { amount: amount(5_000) });
  await api(`${charge}:settle`, {});

  await visit('overview', {}, async (user) => {
    await user.sees('SGD 225.00 Payments: 2', user.panel('Volume'));
    for (const text of ['SGD 200.00', 'SGD 50.00', 'SGD 0.90']) await user.sees(text, user.panel('Charges and fees'));
    await user.sees('SGD 999.10', user.panel('Balances'));
    await user.row('SGD 999.10', 'SGD 0.90').waitFor();
    await user.audit('overview');

    await user.page.route('**/v1/transfers?*', (route) => route.fulfill({ json: { data: [], has_more: true, next_cursor: 'more' } }));
    await user.page.getByLabel('Period').selectOption('Today');
    await user.sees('Incomplete', user.panel('Volume'));
  });
});

test('Support: a reason reaches the audit log', async () => {
  const account = await open('acc_suspect');
  const reason = "工单 42: it's 100% odd";
  await visit('accounts/acc_suspect', { refusals: [/:freeze$/] }, async (user) => {
    await user.isRefused('Freeze', { reason: 'x'.repeat(257) }, '256');
    assert.equal(await shell(`printf %s ${(await user.fill('Freeze', { reason })).split('--reason=')[1]}`), reason);
    await user.button('Cancel').click();
    await user.act('Freeze', { reason });
    await user.act('Lift the freeze');
  });
  const { data } = await api(`audit/records?action=freeze&subject=${account}`);
  assert.deepEqual(data.map((record) => record.reason ?? ''), ['', reason]);
});

test('Support: name a payee, issue credentials, and revoke them', async () => {
  const { resource: account } = await api('accounts', { currency_code: 'CNY', is_protected: true });
  const statusOf = async (secret) => (await fetch(`${origin}/v1/${account}`, { headers: { Authorization: `Bearer ${secret}` } })).status;
  await visit(account, {}, async (user) => {
    await user.act('Set the payee', { display_name: MARKUP, return_url: 'https://shop.example/back' });
    await user.sees(MARKUP, user.panel('What payers see'));

    await user.fill('Create a merchant key', { label: 'till' });
    await user.submitAndLoseAnswer();
    const { Secret: key } = await user.submitForSecrets();
    await user.fill('Open the wallet');
    await user.submit();
    const [wallet, session] = (await user.dialog.getByRole('link', { name: 'new tab' }).getAttribute('href')).split('#/?session=');
    assert.equal(wallet, `${origin}/wallet`);
    await user.button('Close').click();
    await user.row('Customer session', 'Support').waitFor();
    await user.audit('credentials');

    for (const [kind, secret] of [['Merchant key', key], ['Customer session', session]]) {
      assert.equal(await statusOf(secret), 200);
      await user.act(user.button('Revoke', user.row(kind)), secret === key ? { webhook: 'keep' } : {});
      assert.equal(await statusOf(secret), 401);
    }
    await user.sees('Nothing here.', user.panel('Sessions and merchant keys'));
  });
});
