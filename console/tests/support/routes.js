// A valid request for each POST route that takes an idempotency key, made from the OpenAPI document. Where a route moves money, it
// moves that of one wallet, between objects that exist.

import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { fen } from './demo.js';
import { PASSWORD, api, grantCredit, merchant, send, service } from './secure.js';

const idOf = (name) => name.split('/').pop();
const create = async (path, body) => (await api(path, body)).resource;

/** Gives a wallet one object of each kind. It must not be protected yet. */
export async function createObjects(me) {
  const [shop, amount, line] = [await merchant('Teahouse'), fen(100), (await grantCredit(me)).resource];
  const [{ name: card }] = (await api(`${me}/customer`)).cards;
  await api(`${me}/score:open`, { birth_date: '1990-05-17' });
  const rentals = await service('Rentals', 'deposit_free');
  const bought = await api(`${line}:pay`, { payee: shop, amount: fen(120_000), instalments: { periods: 12 } });
  const [{ transfer: purchase }] = (await api(`${shop}/postings`)).data;
  return {
    me, shop, card, line, purchase, activity: bought.resource,
    charges: await create('charges', { merchant_account: shop, amount }),
    envelopes: await create('envelopes', { sender_account: me, amount, share_count: 2, split: 'even' }),
    offers: await create('offers', { sender_account: me, receiver_account: shop, amount }),
    holds: await create('holds', { debit_account: me, credit_account: shop, amount, ttl_ms: 86_400_000 }),
    transfers: (await api('transfers', { debit_account: me, credit_account: shop, amount })).transfer,
    transactions: await create('transactions', { legs: [{ debit_account: me, credit_account: shop, amount }], ttl_ms: 86_400_000 }),
    posted: await create('transactions', { legs: [{ debit_account: me, credit_account: shop, amount }] }),
    application: (await api(`${me}/credit-applications`, { product: 'cash-loan', birth_date: '1990-05-17' })).resource,
    repayments: await create(`${card}:withdraw`, { amount }),
    services: rentals,
    'service-orders': await create('service-orders', { service: rentals, out_order_no: 'R-1', risk_fund: amount }),
  };
}

/** Each route's `{ route, path, body }`. */
export async function validRequests(objects) {
  const { me, shop, card, line, activity, services, purchase } = objects;
  const { body: document } = await send('/openapi.json');
  const resolve = (node) => (node.$ref ? resolve(node.$ref.split('/').slice(1).reduce((parent, step) => parent[step], document)) : node);
  const { code: payment_code } = (await send(`/v1/${me}:create-payment-code`, '{}')).body;
  const amount = fen(100);
  const leg = { debit_account: me, credit_account: shop, amount };

  /** Path parameters by their collection, where `objects` has none. Most are only well formed. */
  const ids = {
    accounts: me, cards: card, 'credit-lines': line, activities: activity, plans: '1', marks: 'mk_1-1-1', incidents: '1', aliases: 'acc_none',
    authorizations: 'auth_0000000000000001', 'bill-links': 'link_0000000000000001', credentials: 'cred_0000000000000001', 'device-keys': 'dk_0000000000000001',
    'credit-applications': objects.application, 'api-keys': 'key_0000000000000001', unclaimed: 'ord_0192000000008200800000000deadb12',
  };
  /** Required fields by name, where the schema alone would not give a valid value. */
  const values = {
    amount, limit: amount, payment_max: amount, risk_cap: amount, risk_fund: amount, card, payee: shop, currency_code: 'CNY', bank: 'sim', password: PASSWORD,
    debit_account: me, payer_account: me, sender_account: me, customer_account: me, initiator_account: me, account: shop,
    credit_account: shop, merchant_account: shop, biller_account: shop, receiver_account: shop, service: services, transfer: purchase, payment_code,
    product: 'pay-later', number: '6200000000000005', birth_date: '1990-05-17', date: '2027-01-14', closed_through: '2020-01-01', url: 'https://shop.example/hook',
    since_time: '2027-01-15T00:00:00Z', due_time: '2028-01-01T00:00:00Z', instalments: { periods: 3 }, periods: 3, ttl_ms: 60_000, alias: 'acc_none', handle: 'nobody', tenant: 7,
  };
  /** What a route needs beyond its required fields. */
  const more = [
    [/\/authorizations$/, { payments: [{ payee: shop, amount }] }],
    [/\/standing-authorizations$/, { day_max: amount }],
    [/\/device-keys$/, { public_key: generateKeyPairSync('ec', { namedCurve: 'P-256' }).publicKey.export({ type: 'spki', format: 'der' }).toString('base64url') }],
    [/closure:sweep$/, { card, amount }],
    [/:(cancel-draw|refund)$/, { amount }],
    [/\{card\}:confirm$/, { code: '1234' }],
    [/:set-terms$/, { bill_day: 2 }],
    [/income-payouts$/, { amount: fen(1) }],
    [/\{credit_application\}:decide$/, { limit: amount }],
    [/fee-rate$/, { fee_ppm: 1 }],
    [/payee:set$/, { display_name: 'x' }],
    [/assets$/, { code: 'PTS' }],
    [/\{id\}:share$/, { shares: [{ account: me, units_minor: 1 }] }],
    [/overdraft-caps$/, { cap_minor: 1 }],
    [/:configure$/, { threshold: 600 }],
    [/:waive$/, { to: 'live' }],
    [/wallet-defaults$/, { is_protected: false }],
    [/envelopes$/, { share_count: 1, split: 'even' }],
    [/multi-transfers$/, { legs: [{ debit_account: me, credit_account: shop, units_minor: 100 }] }],
    [/transactions$/, { legs: [leg] }],
    [/transactions\/\{id\}:reverse$|reversals$/, { rest: true }],
  ];

  function valueOf(name, node) {
    const schema = resolve(node);
    if (name in values) return values[name];
    if (schema.enum) return schema.enum.find((value) => value !== 'unspecified');
    if (schema.type === 'array') return [valueOf('', schema.items)];
    if (schema.properties) return Object.fromEntries((schema.required ?? []).map((field) => [field, valueOf(field, schema.properties[field])]));
    return { integer: Math.max(schema.minimum ?? 1, 1), boolean: true, string: 'x' }[schema.type] ?? {};
  }

  const isKeyed = (operation) => operation?.parameters?.some((parameter) => resolve(parameter).name === 'Idempotency-Key');
  return Object.entries(document.paths).filter(([, { post }]) => isKeyed(post)).map(([route, { post }]) => {
    const schema = post.requestBody && resolve(post.requestBody).content['application/json'].schema;
    const path = route.replace(/([\w-]+)\/\{\w+\}/g, (_, collection) => {
      const name = route === '/v1/transactions/{id}:reverse' ? objects.posted : (objects[collection] ?? ids[collection]);
      assert(name, `${route} needs an id of ${collection}`);
      return `${collection}/${idOf(name)}`;
    });
    return { route, path, body: JSON.stringify({ ...(schema && valueOf('', schema)), ...more.find(([pattern]) => pattern.test(route))?.[1] }) };
  });
}
