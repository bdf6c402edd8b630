/** Webhooks that must be refused. The shop receives real ones. */

import assert from "node:assert/strict";
import { createCipheriv, createHmac, randomBytes } from "node:crypto";
import { test } from "node:test";

import { Webhook } from "paycore";

const [SECRET, KEY, OTHER] = [randomBytes(32), randomBytes(32), randomBytes(32)];
const TYPE = "paycore.account.credited.v1";

const text = (raw: Buffer) => raw.toString("base64");

function signed(body: string, secret = SECRET, age = 0): [string, Record<string, string>] {
  const timestamp = Math.floor(Date.now() / 1_000) - age;
  const signature = createHmac("sha256", secret).update(`evt_1.${timestamp}.${body}`).digest("base64");
  return [body, { "Webhook-Id": "evt_1", "Webhook-Timestamp": `${timestamp}`, "Webhook-Signature": `v1,${signature}` }];
}

function encrypted(key = KEY, type = TYPE): string {
  const nonce = randomBytes(12);
  const cipher = createCipheriv("aes-256-gcm", key, nonce).setAAD(Buffer.from(TYPE));
  const parts = [cipher.update('{"balance": {"amount": 9007199254740993}}'), cipher.final(), cipher.getAuthTag()];
  const data = { algorithm: "AEAD_AES_256_GCM", nonce: text(nonce), associated_data: TYPE };
  return JSON.stringify({ id: "evt_1", type, data: { ...data, ciphertext: text(Buffer.concat(parts)) } });
}

test("any of the keys may match", async () => {
  const webhook = new Webhook([`whsec_${text(OTHER)}`, `whsec_${text(SECRET)}`], [text(OTHER), text(KEY)]);
  const [body, headers] = signed(encrypted());
  const event = await webhook.verify(body, new Headers(headers));
  assert.deepEqual(event, { id: "evt_1", type: TYPE, data: { balance: { amount: 2n ** 53n + 1n } } });
});

test("a forged, stale or unreadable webhook is refused", async () => {
  const webhook = new Webhook(`whsec_${text(SECRET)}`, text(KEY));
  const [body, headers] = signed(encrypted());
  const cases: [RegExp, [string, Record<string, string>]][] = [
    [/signature/, [`${body} `, headers]],
    [/signature/, [body, {}]],
    [/signature/, signed(body, OTHER)],
    [/too old/, signed(body, SECRET, 600)],
    [/no encryption key/, signed(encrypted(OTHER))],
    [/no encryption key/, signed(encrypted(KEY, "paycore.charge.paid.v1"))],
    [/not an encrypted event/, signed("[]")],
    [/not an encrypted event/, signed("{")],
  ];
  for (const [message, delivery] of cases) {
    await assert.rejects(webhook.verify(...delivery), { name: "WebhookError", message });
  }
});
