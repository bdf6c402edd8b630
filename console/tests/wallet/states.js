// Shows every row of the state table. Many states last a moment or take months to reach, so a row's state is written into the
// gateway's answer for a real order. The other tests reach states through the ledger.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WAIT_MS } from '../support/browser.js';
import { fen, origin } from '../support/demo.js';
import { onPhone, signedIn } from '../support/phone.js';
import { api, customer, grantCredit, merchant, service } from '../support/secure.js';
import { NOT_SHOWN, TABLES } from './stateTable.js';

const idOf = (name) => name.split('/').pop();
const create = async (path, body) => (await api(path, body)).resource;

/** One order of each kind: its screen, the path that the screen reads, and how a row's fields enter that answer. */
async function createOrders(me) {
  const [shop, amount, line] = [await merchant('Teahouse'), fen(100), await grantCredit(me).then(({ resource }) => resource)];
  const [{ name: card }] = (await api(`${me}/customer`)).cards;
  const charge = await create('charges', { merchant_account: shop, amount });
  const repayment = await create(`${card}:withdraw`, { amount });
  const purchase = await create(`${line}:pay`, { payee: shop, amount: fen(120_000), instalments: { periods: 12 } });
  await api(`${me}/credit-applications`, { product: 'cash-loan', birth_date: '1990-05-17' });
  await api(`${me}/score:open`, { birth_date: '1990-05-17' });
  await api(`${me}/score:complain`, { case_id: 'C-1' });

  async function at(route, path, change = (real, fields) => ({ ...real, ...fields })) {
    const real = await api(path);
    return { route, path, answer: (fields) => change(real, fields) };
  }
  const named = (screen, name, change) => at(`/${screen}/${idOf(name)}`, name, change);
  const firstRow = (real, fields) => ({ ...real, data: [{ ...real.data[0], ...fields }] });
  const stateOfStage = { not_funded: 'refunded', funding: 'under_way', paying: 'under_way' };
  // A real bill would take a month.
  const bill = { number: 1, bill_date: '2030-01-01', due_date: '2030-01-09', total: amount, unpaid: fen(0), unpaid_minimum: fen(0) };
  return {
    account: await at('/', me),
    closure: await at('/closing', `${me}/closure`),
    charge: await at(`/checkout/${idOf(charge)}`, `${charge}/checkout`),
    householdBill: await at(`/household-bill/${idOf(charge)}`, `${charge}/checkout`),
    household: await at('/household', `${me}/household`, (real, { state, mandate, is_overdue }) => ({
      ...real, links: [{ name: 'link_1', biller_account: shop, customer_number: '2048', mandate, bills: state === 'unpaid' ? [{ charge, amount, due_date: '2030-01-10', is_overdue }] : [] }],
    })),
    envelope: await named('envelope', await create('envelopes', { sender_account: me, amount, share_count: 2, split: 'even' })),
    offer: await named('offer', await create('offers', { sender_account: me, receiver_account: shop, amount })),
    repayment: await named('repayment', repayment),
    stage: await named('repayment', repayment, (real, { state: stage, ...fields }) => ({
      ...real, ...fields, state: stateOfStage[stage] ?? stage, progress: [{ stage, reach_time: real.pay_time }],
    })),
    entry: await named('card-plan', card, (real, fields) => ({ ...real, plan: { entries: [{ due_time: '2030-01-10T01:00:00Z', amount, ...fields }] } })),
    application: await at('/credit', `credit-applications?account=${me}`, firstRow),
    line: await at('/credit', `credit-lines?account=${me}`, firstRow),
    bill: { route: '/credit-bill/pay-later.1', path: `${line}/bills/1`, answer: (fields) => ({ bill: { ...bill, ...fields }, parts: [], activities: [] }) },
    plan: await at('/plan/pay-later.1', `${line}/plans/1`),
    activity: await at(`/activity/pay-later.${idOf(purchase)}`, purchase),
    statement: await at('/line/pay-later', `${line}/activities`, (real, fields) => firstRow(real, { kind: 'repayment', ...fields })),
    order: await named('order', await create('service-orders', { service: await service('Rentals', 'deposit_free'), out_order_no: 'R-1', risk_fund: amount })),
    scoreChange: await at('/score', `${me}/score/history`, (real, { state: reason, ...fields }) => firstRow(real, { reason, ...fields })),
    appeal: await at('/score', `${me}/score`, (real, appeal) => ({ ...real, incidents: [{ ...real.incidents[0], appeal }] })),
  };
}

/** Runs in the page. Other reads reach the gateway once, which keeps the table fast and within a session's rate limit. */
function interceptReads() {
  const [send, answers] = [window.fetch, new Map()];
  // A real Response takes several tasks to read, and the browser would draw a frame after each.
  const ready = (text) => ({ ok: true, text: async () => text });
  window.fetch = async (url, options) => {
    if (url.split('?')[0] === window.staged?.url) return ready(window.staged.answer);
    if (answers.has(url)) return ready(answers.get(url));
    const response = await send(url, options);
    if (response.ok) answers.set(url, await response.clone().text());
    return response;
  };
}

/** Runs in the page. Opens a screen afresh, and returns its text once that matches or the time is up. */
async function show({ route, pattern, waitMs, ...staged }) {
  const nextTask = () => new Promise((resume) => setTimeout(resume));
  window.staged = staged;
  if (location.hash !== `#${route}`) {
    history.replaceState(null, '', `#${route}`);
    dispatchEvent(new Event('hashchange'));
  }
  // Taking the session up again rebuilds the screen, and costs the browser less than a navigation.
  dispatchEvent(new StorageEvent('storage', { key: 'wallet.session' }));
  await nextTask();
  for (const end = performance.now() + waitMs; ; await nextTask()) {
    const text = document.body.innerText.replace(/\s+/g, ' ').trim();
    if ((!document.querySelector('[aria-busy=true]') && new RegExp(pattern).test(text)) || performance.now() > end) return text;
  }
}

test('Wallet states: every state in the API has a row', async () => {
  const { schemas } = (await (await fetch(`${origin}/openapi.json`)).json()).components;
  const enums = Object.keys(schemas).filter((name) => schemas[name].enum && /Sta[tg]e$|^ScoreChangeReason$/.test(name));
  assert.deepEqual(new Set([...TABLES.map(([name]) => name), ...Object.keys(NOT_SHOWN)]), new Set(enums));
  for (const [name, , rows] of TABLES) assert.deepEqual(new Set(['unspecified', ...rows.map(([state]) => state)]), new Set(schemas[name].enum));
});

test('Wallet states: each row’s screen says so, in both languages', async () => {
  let orders;
  const me = await customer('Lin', async (account) => (orders = await createOrders(account)));
  await onPhone(await signedIn(me, '/me'), {}, async (phone) => {
    await phone.sees('Lin');
    await phone.page.evaluate(interceptReads);
    for (const isChinese of [false, true]) {
      if (isChinese) await phone.goTo('/me').then(() => phone.tap('中文'));
      for (const [, order, rows] of TABLES) {
        const { route, path, answer } = orders[order];
        for (const [state, english, chinese, fields] of rows) {
          const pattern = isChinese ? chinese : english;
          const text = await phone.page.evaluate(show, {
            route, pattern, waitMs: WAIT_MS, url: `/v1/${path.split('?')[0]}`, answer: JSON.stringify(answer({ state, ...fields })),
          });
          assert.match(text, new RegExp(pattern), `${order} ${state} does not show ${pattern}`);
          // A word in lower case on a Chinese screen is a value without a translation.
          assert.doesNotMatch(text, isChinese ? /NaN|(?<![\w…])[a-z_]{4,}(?![\w…])/ : /NaN|undefined/, `${order} ${state}`);
        }
      }
    }
  });
});
