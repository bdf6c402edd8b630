/**
 * A shop: charge, pay, webhook, refund, list. Arguments: the gateways' URLs. Prints what it saw, as JSON.
 *
 * It has no retry logic of its own. sdks/tests/test_outside.py kills a gateway and a leader under it.
 */

import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";

import { CallError, Client, type Schemas, Webhook } from "paycore";

const WEALTH = 10n ** 16n + 1n;
const [OPENING, PRICE, REFUND, ORDERS] = [100_000, 8_800, 1_000n, 3];
const AMOUNT_MAX = 10n ** 15n;
const PATIENCE_MS = 90_000;

const urls = process.argv.slice(2);
const shop = new Client(urls, { apiKey: process.env.SHOP_KEY, timeoutMs: PATIENCE_MS });
const operator = new Client(urls, { apiKey: process.env.OPERATOR_KEY, tenant: 7, timeoutMs: PATIENCE_MS });

const cny = (amount: bigint | number) => ({ amount, currency: "CNY" });

async function openFunded(amount: bigint | number): Promise<string> {
  return (await operator.openAccount({ currency_code: "CNY", owner: "lin", opening_balance: cny(amount) })).resource!;
}

function failure(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "no error",
    (error) => (error instanceof CallError ? `${error.name} ${error.code}` : String(error)),
  );
}

async function collect<T>(rows: AsyncIterable<T>): Promise<T[]> {
  const all = [];
  for await (const row of rows) all.push(row);
  return all;
}

const inbox = new EventEmitter();
const received = new Map<string, string>();

async function receive(webhook: Webhook, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const event = await webhook.verify(await buffer(request), request.headers);
  if (["paycore.charge.paid.v1", "paycore.charge.refunded.v1"].includes(event.type)) {
    received.set(event.id, `${event.type} ${event.subject} ${event.data.amount?.amount}`);
  }
  response.writeHead(204).end();
  inbox.emit("event");
}

async function awaitWebhook(change: string, charge: string): Promise<void> {
  while (![...received.values()].some((line) => line.startsWith(`paycore.charge.${change}.v1 ${charge}`))) {
    await once(inbox, "event", { signal: AbortSignal.timeout(PATIENCE_MS) });
  }
}

const customer = await openFunded(OPENING);
const merchant = (await shop.openAccount({ currency_code: "CNY" })).resource!;

const receiver = createServer().listen(0, "127.0.0.1");
await once(receiver, "listening");
const keys = shop
  .setEndpoint(merchant, { url: `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/` })
  // During a rotation the older key encrypts, so the SDK must try both.
  .then(() => shop.rotateEndpointSecret(merchant, { keep_old_keys: true }))
  .then(() => shop.getEndpointSecret(merchant))
  .then((secret) => new Webhook(secret.signing_secrets, secret.sealing_keys));
receiver.on("request", (request, response) => void keys.then((webhook) => receive(webhook, request, response)));
await keys;

// The stream is open on the gateway that will be killed.
const stream = shop.streamEvents(merchant);
const streamed: Schemas["CloudEvent"][] = [(await stream.next()).value!.data];

const [charges, payments, refunds]: [string[], Schemas["Posted"][], Schemas["Posted"][]] = [[], [], []];
for (let number = 0; number < ORDERS; number++) {
  const created = await shop.createCharge({ merchant_account: merchant, amount: cny(PRICE), out_trade_no: `A|${number}*` });
  const charge = (await shop.findCharge(merchant, `A|${number}*`)).name;
  assert.equal(charge, created.resource);
  charges.push(charge);
  payments.push(await shop.payCharge(charge, { payer_account: customer, amount: cny(PRICE) }));
  await awaitWebhook("paid", charge);
  // Without `out_refund_no`, only the SDK's key keeps a retry from refunding again.
  refunds.push(await shop.refundCharge(charge, { amount: cny(REFUND), metadata: { reason: "尺码 & size" } }));
  await awaitWebhook("refunded", charge);
}

for await (const { data } of stream) {
  streamed.push(data);
  if (streamed.filter((event) => event.type === "paycore.charge.refunded.v1").length === ORDERS) break;
}

const wealthy = await openFunded(1);
for (let left = WEALTH; left > AMOUNT_MAX; left -= AMOUNT_MAX) {
  await shop.transfer({ debit_account: await openFunded(AMOUNT_MAX), credit_account: wealthy, amount: cny(AMOUNT_MAX) });
}

const idempotencyKey = '退款 "1"';
const errors = [
  await failure(shop.refundCharge(charges[0], { amount: cny(PRICE) }, { idempotencyKey })),
  await failure(shop.refundCharge(charges[0], { amount: cny(1) }, { idempotencyKey })),
  await failure(new Client(urls).getCharge(charges[0])),
];

// Two consumers open their parts of the feed and stop. One takes over from both.
const cursors: string[] = [];
for (const cursor of (await shop.divideFeed({ parts: 2 })).cursors) {
  for await (const { data } of shop.watchFeedBatches({ cursor })) {
    cursors.push(data.cursor);
    break;
  }
}
const fed: string[] = [];
for await (const { data } of shop.watchFeedBatches({ cursor: (await shop.divideFeed({ parts: 1, cursors })).cursors[0] })) {
  fed.push(...data.events.filter((event) => event.source === merchant).map((event) => event.id));
  if (fed.length >= streamed.length) break;
}

const listedCharges = await collect(shop.iterCharges({ limit: 1, oldest_first: true }));
const listedRefunds = await collect(shop.iterRefunds({ limit: 2, metadata: { reason: "尺码 & size" } }));
const seen = {
  customer,
  merchant,
  charges,
  payments_replayed: payments.map((payment) => payment.replayed),
  refunds_replayed: refunds.map((refund) => refund.replayed),
  listed_charges: listedCharges.map((row) => row.name),
  listed_refunds: listedRefunds.map((row) => String(row.amount.amount)),
  webhooks: [...received.values()],
  streamed: streamed.map((event) => event.id),
  fed,
  wealth: String((await shop.getBalance(wealthy)).balance.amount),
  errors,
};
console.log(JSON.stringify(seen));
receiver.close().closeAllConnections();
