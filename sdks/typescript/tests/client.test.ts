/** The client against a scripted gateway, for what a real cluster does not do on demand. */

import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type IncomingHttpHeaders, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";

import {
  type CallError,
  Client,
  type ClientOptions,
  ErrorCode,
  EventType,
  KeyInUseError,
  OutcomeUnknownError,
  PartlyPaidError,
  RefusedError,
  RejectedError,
  signatureMessage,
  stringify,
} from "paycore";

type Answer = (response: ServerResponse) => void;

const TRANSFER = { debit_account: "acc_a", credit_account: "acc_b", amount: { amount: 1, currency: "CNY" } };

function reply(status: number, body: string | object, type = "application/json", headers = {}): Answer {
  const written = typeof body === "string" ? body : JSON.stringify(body);
  return (response) => response.writeHead(status, { "Content-Type": type, ...headers }).end(written);
}

function problem(status: number, code: string, members = {}, headers = {}): Answer {
  const document = { code, detail: "as scripted", retryable: [429, 503, 504].includes(status), ...members };
  return reply(status, document, "application/problem+json", headers);
}

const events = (body: string) => reply(200, body, "text/event-stream");
const drop: Answer = (response) => response.destroy();
const hang: Answer = () => undefined;
const POSTED = reply(201, { replayed: false });
const NO_LEADER = problem(503, "NO_LEADER");
const UNKNOWN = problem(504, "OUTCOME_UNKNOWN", { outcome: "unknown" });

const closers: (() => void)[] = [];
after(() => closers.forEach((close) => close()));

/** Gives the answers in turn, and then repeats the last. */
async function gateway(...answers: Answer[]) {
  const requests: { path?: string; headers: IncomingHttpHeaders; body: string; time: number }[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      requests.push({ path: request.url, headers: request.headers, body, time: performance.now() });
      answers[Math.min(requests.length, answers.length) - 1](response);
    });
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  const close = () => server.close().closeAllConnections();
  closers.push(close);
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests, close };
}

async function script(answers: Answer[], options?: ClientOptions) {
  const { url, requests } = await gateway(...answers);
  return { client: new Client(url, options), requests };
}

async function deadUrl(): Promise<string> {
  const { url, close } = await gateway();
  close();
  return url;
}

async function take<T>(count: number, items: AsyncIterable<T>): Promise<T[]> {
  const taken = [];
  for await (const item of items) if (taken.push(item) === count) break;
  return taken;
}

test("one string can list several gateways", async () => {
  const working = await gateway(POSTED);
  await new Client(`${await deadUrl()}, ${working.url}`).transfer(TRANSFER);
  assert.equal(working.requests.length, 1);
});

test("a call is signed once, and every attempt carries that signature", async () => {
  const { client, requests } = await script([NO_LEADER, UNKNOWN, drop, POSTED]);
  const [name, key] = ["accounts/acc_a/device-keys/dk_1", 'tea "1"'];
  const messages: Uint8Array[] = [];
  const sign = (message: Uint8Array) => {
    messages.push(message);
    return Promise.resolve(Buffer.from("sig"));
  };
  const payment = { payee: "acc_b", amount: TRANSFER.amount, memo: "茶" };
  await client.payFromAccount("accounts/acc_a", payment, { device: { name, publicKey: "BA", sign }, idempotencyKey: key });
  const [{ headers, body, path }] = requests;
  const header = String(headers["paycore-signature"]);
  const sent = requests.map((one) => [one.headers["paycore-signature"], one.headers["idempotency-key"], one.body]);
  assert.deepEqual(sent, Array(4).fill([header, undefined, body]));
  const { expires, ...fields } = Object.fromEntries(new URLSearchParams(header));
  assert.ok(Math.abs(Number(expires) - Date.now() - 120_000) < 60_000);
  assert.deepEqual(fields, { key: name, idempotency_key: key, public_key: "BA", signature: "c2ln" });
  assert.deepEqual(messages, [signatureMessage(name, Number(expires), `POST ${path}`, key, body)]);
});

test("a call that cannot be signed is not sent", async () => {
  const { client, requests } = await script([POSTED]);
  const options = { timeoutMs: 1_000, device: { name: "k", publicKey: "BA", sign: () => Promise.reject(new Error("declined")) } };
  await assert.rejects(client.transfer(TRANSFER, options), /declined/);
  await assert.rejects(client.advanceClock({}, options), /device: \/v1\/clock:advance/);
  assert.equal(requests.length, 0);
});

test("a split that is paid in part has its own error", async () => {
  const error = async (metadata: object, code = "RETURNED") => {
    const { client } = await script([UNKNOWN, problem(422, code, { metadata })]);
    return client.transfer(TRANSFER).catch((thrown: unknown) => thrown);
  };
  const transfer = "transfers/tr_0-9-0";
  const partly = await error({ returned_legs: "1,2", returned_reasons: "ACCOUNT_CLOSED,", paid_legs: "0", transfer });
  assert.ok(partly instanceof PartlyPaidError);
  assert.deepEqual(partly.returnedLegs, [
    { index: 1, reason: "ACCOUNT_CLOSED" },
    { index: 2, reason: undefined },
  ]);
  assert.deepEqual([partly.paidLegs, partly.transfer, partly.name], [[0], transfer, "PartlyPaidError"]);
  assert.ok(!((partly as Error) instanceof RejectedError));
  assert.ok((await error({ returned_legs: "1" }, "PARTLY_PAID")) instanceof PartlyPaidError);
  for (const unpaid of [await error({ returned_legs: "0,1", paid_legs: "" }), await error({ legs: "1" })]) {
    assert.ok(unpaid instanceof RejectedError);
  }
});

test("a key in use has its own error, and is final", async () => {
  for (const code of ["KEY_REUSED", "KEY_TOO_OLD"]) {
    const { client } = await script([UNKNOWN, problem(401, "UNAUTHENTICATED"), problem(422, code), POSTED]);
    const { idempotencyKey } = (await client.transfer(TRANSFER).catch((thrown: unknown) => thrown)) as CallError;
    const error = await client.transfer(TRANSFER, { idempotencyKey }).catch((thrown: unknown) => thrown);
    assert.equal(error instanceof RejectedError, false);
    assert.ok(error instanceof KeyInUseError);
    assert.deepEqual([error.name, error.code], ["KeyInUseError", code]);
    await client.transfer(TRANSFER);
  }
});

test("a payment with an unknown outcome is not made again without a key", async () => {
  const { client, requests } = await script([UNKNOWN, problem(401, "UNAUTHENTICATED"), POSTED]);
  const { amount, ...accounts } = TRANSFER;
  const unknown = await client.transfer(TRANSFER).catch((thrown: unknown) => thrown);
  const refused = await client.transfer({ amount, ...accounts }).catch((thrown: unknown) => thrown);
  assert.ok(unknown instanceof OutcomeUnknownError && refused instanceof RefusedError);
  assert.deepEqual([refused.earlierKey, requests.length], [unknown.idempotencyKey, 2]);
  await client.transfer({ ...TRANSFER, memo: "another" });
  await client.transfer(TRANSFER, { idempotencyKey: "second" });
  await client.transfer(TRANSFER, { idempotencyKey: refused.earlierKey });
  await client.transfer(TRANSFER);
});

test("the failed items of a batch are resent", async () => {
  const outcomes = (...items: object[]) => reply(200, { outcomes: items });
  const failed = (code: string, retryable = true, outcome_unknown = false) => ({ failed: { code, retryable, outcome_unknown } });
  const [posted, batch] = [{ posted: {} }, { requests: ["a", "b", "c"].map((key) => ({ idempotency_key: key, transfer: TRANSFER })) }];
  const first = outcomes(posted, failed("NO_LEADER"), failed("OUTCOME_UNKNOWN", true, true));
  const { client, requests } = await script([first, outcomes(posted, failed("PERMISSION_DENIED", false))]);
  assert.deepEqual((await client.submitBatch(batch)).outcomes, [posted, posted, failed("PERMISSION_DENIED", false, true)]);
  assert.deepEqual(JSON.parse(requests[1].body), { requests: batch.requests.slice(1) });

  const cut = await script([first, problem(404, "ACCOUNT_NOT_FOUND")]);
  const error = await cut.client.submitBatch(batch).catch((thrown: unknown) => thrown);
  assert.ok(error instanceof OutcomeUnknownError);
  assert.deepEqual(error.outcomes[0], posted);
});

// These clients are never called.
test("a key leaves the machine only with TLS", () => {
  for (const url of ["http://gateway.invalid", "http://127.0.0.1:1,http://192.0.2.1:1", "http://127.0.0.1.invalid"]) {
    assert.throws(() => new Client(url, { apiKey: "pk_1" }), /without TLS/);
    new Client(url, { apiKey: "pk_1", plaintext: true });
    new Client(url);
  }
  new Client("http://localhost:1,http://[::1]:1,https://gateway.invalid", { apiKey: "pk_1" });
});

test("every attempt has the same key, and every call a new one", async () => {
  const { client, requests } = await script([NO_LEADER, UNKNOWN, drop, reply(502, "<html>", "text/html"), POSTED]);
  await client.transfer(TRANSFER);
  await client.transfer(TRANSFER);
  const sent = requests.map(({ headers, body }) => [String(headers["idempotency-key"]), body]);
  assert.deepEqual(sent.slice(0, 5), Array(5).fill(sent[0]));
  assert.notDeepEqual(sent[5], sent[0]);
  const [, high, low] = /^"(\w{8})-(\w{4})-7\w{3}-[89ab]\w{3}-\w{12}"$/.exec(sent[0][0])!;
  assert.ok(Math.abs(parseInt(high + low, 16) - Date.now()) < 60_000);
});

test("a filter without a value is refused", async () => {
  const { client, requests } = await script([reply(200, { data: [] })]);
  for (const name of ["account", "state", "metadata"]) {
    for (const value of [undefined, null, "", [], {}, [undefined], { customer: undefined }]) {
      await assert.rejects(client.listTransfers({ [name]: value }), { name: "RangeError", message: RegExp(`^${name}`) });
    }
  }
  await assert.rejects(client.iterTransfers({ account: undefined }).next(), RangeError);
  await client.listTransfers({ cursor: undefined, since: undefined, oldest_first: false, metadata: { note: "" } });
  assert.deepEqual(requests.map(({ path }) => path), ["/v1/transfers?oldest_first=false&metadata%5Bnote%5D="]);
});

test("an error that is not retryable is sent once", async () => {
  for (const [answer, name] of [
    [problem(422, "INSUFFICIENT"), "RejectedError"],
    [problem(422, "RISK_CHALLENGED"), "RefusedError"],
    [problem(422, "FROM_A_LATER_RELEASE"), "RefusedError"],
    [problem(503, "FROM_A_LATER_RELEASE", { retryable: false }), "RefusedError"],
  ] as const) {
    const { client, requests } = await script([answer, POSTED]);
    await assert.rejects(client.transfer(TRANSFER, { idempotencyKey: "rent" }), { name, idempotencyKey: "rent" });
    assert.equal(requests.length, 1);
  }
});

test("only a rejection settles an unknown attempt", async () => {
  for (const first of [UNKNOWN, drop, reply(502, "", "text/html"), reply(201, '{"replayed"')]) {
    for (const [second, name] of [
      [problem(503, "DISK_FULL", {}, { "Retry-After": "3600" }), "OutcomeUnknownError"],
      [problem(401, "UNAUTHENTICATED"), "OutcomeUnknownError"],
      [problem(422, "INSUFFICIENT"), "RejectedError"],
    ] as const) {
      const { client, requests } = await script([first, second]);
      const error = (await client.transfer(TRANSFER).catch((error: unknown) => error)) as CallError;
      assert.deepEqual([error.name, `"${error.idempotencyKey}"`], [name, requests[0].headers["idempotency-key"]]);
    }
  }
});

test("a write without a key is not resent after it may have applied", async () => {
  const unkeyed = await script([NO_LEADER, drop, POSTED]);
  await assert.rejects(unkeyed.client.createPaymentCode("acc_a"), { name: "OutcomeUnknownError" });
  const batch = await script([drop, reply(200, { outcomes: [{ posted: {} }] })]);
  await batch.client.submitBatch({ requests: [{ idempotency_key: "rent", transfer: TRANSFER }] });
  assert.deepEqual([unkeyed.requests.length, batch.requests.length], [2, 2]);
});

test("the client moves to a working gateway, and stays", async () => {
  const draining = await gateway(problem(503, "DRAINING"));
  const working = await gateway(problem(429, "RATE_LIMITED"), POSTED);
  const client = new Client([await deadUrl(), draining.url, working.url]);
  await client.transfer(TRANSFER);
  await client.transfer(TRANSFER);
  assert.deepEqual([draining.requests.length, working.requests.length], [1, 3]);
});

test("a call that never connects applied nothing", async () => {
  // Node's real error, but given at once: on a busy machine an attempt could time out before it is refused.
  const refused = await fetch(await deadUrl()).catch((error: Error) => error);
  const client = new Client(await deadUrl(), { timeoutMs: 300, fetch: () => Promise.reject(refused as Error) });
  await assert.rejects(client.transfer(TRANSFER), { name: "UnavailableError", message: /ECONNREFUSED/ });
});

test("Retry-After is honoured", async () => {
  const { client, requests } = await script([problem(429, "RATE_LIMITED", {}, { "Retry-After": "1" }), POSTED]);
  await client.transfer(TRANSFER);
  assert.ok(requests[1].time - requests[0].time >= 1_000);
});

test("every wait is bounded", async () => {
  const stall: Answer = (response) => response.writeHead(200).write(" ");
  const slow = await script([hang, stall, POSTED], { attemptTimeoutMs: 500 });
  assert.deepEqual(await slow.client.transfer(TRANSFER), { replayed: false });
  assert.ok(parseInt(String(slow.requests[0].headers["grpc-timeout"])) <= 450);
  const { client } = await script([hang], { attemptTimeoutMs: 600_000 });
  await assert.rejects(client.transfer(TRANSFER, { timeoutMs: 500 }), { name: "OutcomeUnknownError" });
  await assert.rejects(client.getCharge("chg_1", {}, { timeoutMs: 500 }), { name: "UnavailableError" });
});

test("a cancelled write that was sent has an unknown outcome", async () => {
  let cancel = new AbortController();
  const { client, requests } = await script([() => cancel.abort()]);
  await assert.rejects(client.transfer(TRANSFER, { signal: cancel.signal }), { name: "OutcomeUnknownError" });
  await assert.rejects(client.transfer(TRANSFER), { code: "MISSING_KEY" });
  await assert.rejects(client.transfer({ ...TRANSFER, memo: "another" }, { signal: cancel.signal }), { name: "AbortError" });
  cancel = new AbortController();
  await assert.rejects(client.getCharge("chg_1", {}, { signal: cancel.signal }), { name: "AbortError" });
  assert.equal(requests.length, 2);
});

test("integers are exact in both directions", async () => {
  const { client, requests } = await script([reply(201, '{"share_minor": 9007199254740993}')]);
  const body = { ...TRANSFER, amount: { amount: 2n ** 53n + 1n, currency: "CNY" }, memo: undefined };
  assert.equal((await client.transfer(body)).share_minor, 2n ** 53n + 1n);
  const sent = '{"debit_account":"acc_a","credit_account":"acc_b","amount":{"amount":9007199254740993,"currency":"CNY"}}';
  assert.equal(requests[0].body, sent);
});

test("an iterator goes past an empty page, and stops at the last", async () => {
  const { client, requests } = await script([
    reply(200, { data: [1], has_more: true, next_cursor: "a" }),
    reply(200, { data: [], has_more: true, next_cursor: "b" }),
    reply(200, { data: [2], has_more: false, next_cursor: "c" }),
  ]);
  assert.deepEqual(await take(5, client.iterCharges({ state: "paid" })), [1n, 2n]);
  assert.deepEqual(
    requests.map(({ path }) => path),
    ["/v1/charges?state=paid", "/v1/charges?state=paid&cursor=a", "/v1/charges?state=paid&cursor=b"],
  );
});

test("a stream resumes after its last complete message", async () => {
  const { client, requests } = await script([
    events(':\n\nid: 1\nevent: paid\ndata: "a\u2028b"\n\nid: 2\n\nid: 3\ndata: "cut'),
    NO_LEADER,
    events("id: 3\r\ndata: [9007199254740993,\r\ndata: 1]\r\n\r\n"),
  ]);
  assert.deepEqual(await take(2, client.streamEvents("acc_a", {}, { lastEventId: "0" })), [
    { id: "1", event: "paid", data: "a\u2028b" },
    { id: "3", event: "message", data: [2n ** 53n + 1n, 1n] },
  ]);
  assert.deepEqual(
    requests.map(({ headers }) => headers["last-event-id"]),
    ["0", "2", "2"],
  );
});

test("leaving or cancelling a stream closes its connection", async () => {
  const closed: Promise<unknown>[] = [];
  const { client } = await script([
    (response) => {
      closed.push(once(response, "close"));
      response.writeHead(200, { "Content-Type": "text/event-stream" }).write("data: 1\n\n");
    },
  ]);
  await take(1, client.streamEvents("acc_a"));
  const cancel = new AbortController();
  const stream = client.streamEvents("acc_a", {}, { signal: cancel.signal });
  await stream.next();
  const waiting = stream.next();
  setImmediate(() => cancel.abort());
  await assert.rejects(waiting, { name: "AbortError" });
  assert.equal((await Promise.all(closed)).length, 2);
});

test("an id cannot change the route", async () => {
  const { client, requests } = await script([reply(200, {})]);
  for (const name of ["charges/chg_1", "holds/hold_1", "chg_1:pay?a#b"]) await client.getCharge(name);
  assert.deepEqual(
    requests.map(({ path }) => path),
    ["/v1/charges/chg_1", "/v1/charges/holds%2Fhold_1", "/v1/charges/chg_1%3Apay%3Fa%23b"],
  );
});

test("a bad argument fails before anything is sent", async () => {
  const { client, requests } = await script([POSTED]);
  for (const [message, call] of [
    [/^id/, () => client.getCharge("")],
    [/^id/, () => client.getCharge("charges/..")],
    [/^idempotencyKey/, () => client.transfer(TRANSFER, { idempotencyKey: "" })],
    [/idempotencyKey/, () => client.transfer(TRANSFER, { headers: { "idempotency-key": "rent" } })],
    [/Paycore-Proof/, () => client.transfer(TRANSFER, { headers: { "Paycore-Proof": "a\nb" } })],
    [/^timeoutMs/, () => client.transfer(TRANSFER, { timeoutMs: 0 })],
    [/^body.amount.amount/, () => client.transfer({ ...TRANSFER, amount: { amount: 2 ** 53, currency: "CNY" } })],
  ] as const) {
    await assert.rejects(call, { name: "RangeError", message });
  }
  assert.throws(() => new Client("localhost:7200"), /urls/);
  assert.deepEqual(requests, []);
});

test("a nested name supplies all its ids", async () => {
  const { client, requests } = await script([reply(200, {})]);
  const [line, card] = ["accounts/acc_a/credit-lines/pay-later", "accounts/acc_a/cards/card_1"];
  await client.getCreditLine(line);
  await client.getCreditPlan(`${line}/plans/1`);
  await client.drawCredit(line, line, { amount: TRANSFER.amount });
  await client.unbindCard(card);
  await client.getCard("acc_a", card);
  await client.getScore("accounts/acc_a/score");
  await client.closeAccount(card);
  const notTheAccount = `accounts/${encodeURIComponent(card)}:close`;
  assert.deepEqual(
    requests.map(({ path }) => path?.replace("/v1/", "")),
    [line, `${line}/plans/1`, `${line}:draw`, `${card}:unbind`, card, "accounts/acc_a/score", notTheAccount],
  );
  for (const name of ["acc_a", card, "accounts/../credit-lines/pay-later"]) {
    await assert.rejects(client.getCreditLine(name), /is not an id/);
  }
});

test("an activity is the third argument, and an error names it", async () => {
  const { client, requests } = await script([reply(200, {})]);
  await client.getCreditActivity("acc_a", "pay-later", "7");
  assert.equal(requests[0]?.path, "/v1/accounts/acc_a/credit-lines/pay-later/activities/7");
  await assert.rejects(client.getCreditActivity("acc_a", "pay-later"), /activity: .* is not an id/);
});

test("an untrusted certificate or a port without TLS is tried once", async () => {
  const pem = execSync("openssl req -x509 -newkey ed25519 -nodes -subj /CN=gateway -keyout -", { stdio: "pipe" });
  let connections = 0;
  const server = createTlsServer({ key: pem, cert: pem }).on("connection", () => connections++);
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  const untrusted = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { url } = await gateway(NO_LEADER, POSTED);
  const call = new Client([untrusted, url.replace("http:", "https:")]).transfer(TRANSFER);
  await assert.rejects(call, { name: "UnavailableError", message: /NODE_EXTRA_CA_CERTS/ });
  assert.equal(connections, 1);
  assert.deepEqual(await new Client([untrusted, url]).transfer(TRANSFER), { replayed: false });
});

test("errors and responses can be written as JSON", async () => {
  const balance = '{"balance":{"amount":9007199254740993}}';
  const { client } = await script([problem(422, "INSUFFICIENT", { status: 422, large: 1e18 }), reply(200, balance)]);
  const error = await client.transfer(TRANSFER, { idempotencyKey: "rent" }).catch((thrown: unknown) => thrown);
  assert.deepEqual(JSON.parse(JSON.stringify(error)), {
    name: "RejectedError",
    message: "INSUFFICIENT: as scripted",
    code: ErrorCode.INSUFFICIENT,
    idempotencyKey: "rent",
    problem: { code: "INSUFFICIENT", detail: "as scripted", retryable: false, status: 422, large: "1000000000000000000" },
  });
  assert.equal(stringify(await client.getBalance("acc_a")), balance);
});

test("the package has a README, a licence, field comments and event types", () => {
  const read = (file: string) => readFileSync(`node_modules/paycore/${file}`, "utf8");
  assert.match(read("README.md"), /from "paycore"/);
  assert.match(read("LICENSE"), /Apache License/);
  assert.match(read("dist/generated/schemas.d.ts"), /\*\/\s+retryable: boolean/);
  assert.equal(EventType.CHARGE_PAID satisfies EventType, "paycore.charge.paid.v1");
});
