// A merchant that uses the unmodified `wechatpay-axios-plugin` SDK. system/wechatpay/sdks.rs runs it, and describes `ask`.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { text } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";

const { Aes, Formatter, Hash, Rsa, Wechatpay } = createRequire(import.meta.url)("wechatpay-axios-plugin");

const PATIENCE_MS = 100_000;
const setting = (name) => process.env[`WECHATPAY_${name}`];
const [baseURL, mchid, appid, service_id, payer, emptyPayer] =
  ["URL", "MCHID", "APPID", "SERVICE_ID", "OPENID", "EMPTY_OPENID"].map(setting);
const publicKey = readFileSync(setting("PUBLIC_KEY"));
const sdk = new Wechatpay({
  baseURL,
  mchid,
  serial: setting("SERIAL_NO"),
  privateKey: readFileSync(setting("PRIVATE_KEY")),
  certs: { [setting("PUBLIC_KEY_ID")]: publicKey },
  proxy: false,
  timeout: PATIENCE_MS,
});
assert.equal(new URL(sdk.client.v3.defaults.baseURL).hostname, "127.0.0.1");

// Notifications by id.
const [accepted, refused] = [new Map(), new Map()];
let inbox = refused;
const receiver = createServer(async (request, response) => {
  const header = (name) => request.headers[`wechatpay-${name}`];
  const body = await text(request);
  assert(Math.abs(header("timestamp") - Formatter.timestamp()) < 300);
  assert(Rsa.verify(Formatter.response(header("timestamp"), header("nonce"), body), header("signature"), publicKey));
  const { id, event_type, resource: { ciphertext, nonce, associated_data } } = JSON.parse(body);
  const resource = JSON.parse(Aes.AesGcm.decrypt(ciphertext, setting("APIV3_KEY"), nonce, associated_data));
  inbox.set(id, { event_type, resource });
  response.writeHead(inbox === accepted ? 200 : 500).end();
});
await once(receiver.listen(0, "127.0.0.1"), "listening");
const notify_url = `http://127.0.0.1:${receiver.address().port}/notify`;

async function ask(action) {
  console.log(action);
  await once(process.stdin, "data");
}

async function until(look) {
  for (const deadline = Date.now() + PATIENCE_MS; Date.now() < deadline; await setTimeout(50)) {
    const found = await look();
    if (found) return found;
  }
  assert.fail(`timed out: ${look}`);
}

// Repeats a call while the listener says so.
async function call(send) {
  const unlessTemporary = ({ message, response }) =>
    assert([429, 500].includes(response?.status), `${message}: ${JSON.stringify(response?.data)}`);
  return (await until(() => send().catch(unlessTemporary))).data;
}

const post = (path, body) => call(() => sdk.chain(path).post(body));
const get = (path, params, options) => call(() => sdk.chain(path).get({ params, ...options }));
const asPayer = (path, openid = payer) => post(`sandbox/${path}`, { openid, service_id });
const payScore = (path, body) => post(`v3/payscore/${path}`, { appid, service_id, ...body });
const rental = (amount) => ({ post_payments: [{ name: "租金", amount }], total_amount: amount });
const rent = (out_order_no, more) => payScore("serviceorder", {
  out_order_no,
  notify_url,
  service_introduction: "充电宝",
  time_range: { start_time: "OnAccept" },
  risk_fund: { name: "DEPOSIT", amount: 9900 },
  ...more,
});

async function notified(type) {
  return (await until(() => [...accepted.values()].find(({ event_type }) => event_type === type))).resource;
}

async function bill(kind, params) {
  const { download_url, hash_value } = await get(`v3/bill/${kind}`, params);
  const content = await get("v3/billdownload/file", new URL(download_url).searchParams, { responseType: "arraybuffer" });
  assert.equal(Hash.sha1(content), hash_value);
  return Formatter.castCsvBill(content);
}

// An order is paid and a rental begins while the merchant's receiver is down.
const order = { appid, mchid, notify_url, description: "龙井,`茶", amount: { total: 10000 } };
assert((await post("v3/pay/transactions/jsapi", { ...order, out_trade_no: "tea-01", payer: { openid: payer } })).prepay_id);
await asPayer("transactions/tea-01/pay");
assert.equal((await rent("rent-01")).state, "CREATED");
await asPayer("serviceorder/rent-01/confirm");
await until(() => refused.size === 2);

await ask("kill");
inbox = accepted;
await ask("restart");

const paid = await notified("TRANSACTION.SUCCESS");
assert.deepEqual([paid.trade_type, paid.amount.total, paid.payer.openid], ["JSAPI", 10000, payer]);
assert.deepEqual(await get(`v3/pay/transactions/id/${paid.transaction_id}`, { mchid }), paid);
assert.equal((await notified("PAYSCORE.USER_CONFIRM")).out_order_no, "rent-01");
assert.deepEqual(accepted, refused);

const refund = (out_refund_no, { transaction_id }, amount) =>
  post("v3/refund/domestic/refunds", { out_refund_no, transaction_id, notify_url, amount: { ...amount, currency: "CNY" } });
const refunded = await refund("back-01", paid, { refund: 4000, total: 10000 });
assert.deepEqual(await get("v3/refund/domestic/refunds/back-01"), refunded);
assert.equal((await notified("REFUND.SUCCESS")).refund_id, refunded.refund_id);
assert.equal((await get("v3/pay/transactions/out-trade-no/tea-01", { mchid })).trade_state, "REFUND");

assert((await post("v3/pay/transactions/native", { ...order, out_trade_no: "tea-02" })).code_url);
await post("v3/pay/transactions/out-trade-no/tea-02/close", { mchid });
await assert.rejects(asPayer("transactions/tea-02/pay"), /ORDER_CLOSED/);

// The rental is completed, collected and partly refunded.
await payScore("serviceorder/rent-01/complete", rental(500));
const done = await notified("PAYSCORE.USER_PAID");
assert.deepEqual([done.state, done.collection.paid_amount], ["DONE", 500]);
assert.deepEqual(await get("v3/payscore/serviceorder", { appid, service_id, out_order_no: "rent-01" }), done);
await refund("back-02", done.collection.details[0], { refund: 200, total: 500 });

await rent("rent-02");
assert.equal((await payScore("serviceorder/rent-02/cancel", { reason: "No stock" })).state, "REVOKED");

// A customer without money authorizes the service, and in the end pays elsewhere.
const withoutConfirmation = { need_user_confirm: false, openid: emptyPayer };
await payScore("permissions", { authorization_code: "auth-01", notify_url });
await asPayer("permissions/auth-01/confirm", emptyPayer);
assert.equal((await notified("PAYSCORE.USER_OPEN_SERVICE")).openid, emptyPayer);
await rent("rent-03", withoutConfirmation);
await payScore("serviceorder/rent-03/complete", rental(900));
await payScore("serviceorder/rent-03/modify", { ...rental(700), reason: "Goodwill" });
assert.equal((await payScore("serviceorder/rent-03/pay")).collection.paying_amount, 700);
const synced = await payScore("serviceorder/rent-03/sync", { type: "Order_Paid", detail: { paid_time: "20270301120000" } });
assert.equal(synced.state, "DONE");
await payScore("permissions/authorization-code/auth-01/terminate", { reason: "Moved away" });
assert.equal((await notified("PAYSCORE.USER_CLOSE_SERVICE")).authorization_code, "auth-01");
await assert.rejects(rent("rent-04", withoutConfirmation), /NO_AUTH/);

// The SDK's own parser reads the bills.
await ask("next day");
for (const [bill_type, columns, fees] of [
  ["ALL", 27, ["0.60", "-0.24", "0.03", "-0.01"]],
  ["SUCCESS", 20, ["0.60", "0.03"]],
  ["REFUND", 29, ["-0.24", "-0.01"]],
]) {
  const { rows } = await bill("tradebill", { bill_date: "2027-03-01", bill_type });
  assert.deepEqual(rows.map((row) => row["手续费"]), fees);
  assert.deepEqual([Object.keys(rows[0]).length, rows[0]["微信订单号"]], [columns, paid.transaction_id]);
}
await ask("next day");
const { rows, summary } = await bill("fundflowbill", { bill_date: "2027-03-02" });
assert.equal(rows.find((row) => row["微信支付业务单号"] === paid.transaction_id)["业务类型"], "交易");
assert.equal(summary["收入金额"], "62.62");
process.exit(0);
