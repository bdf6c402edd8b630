/** The message and the header of a device signature. `sdks/check` puts the shared vectors beside this file. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { signatureChallenge, signatureHeader, signatureMessage } from "paycore";

type Vector = { expire_ms: number } & Record<
  "name" | "key" | "call" | "idempotency_key" | "body_base64" | "message_base64" | "challenge_base64url",
  string
>;

test("the shared vectors", async () => {
  const vectors = JSON.parse(readFileSync(new URL("signature-vectors.json", import.meta.url), "utf8")) as Vector[];
  assert.ok(vectors.length > 3);
  for (const { name, key, expire_ms, call, idempotency_key, ...vector } of vectors) {
    const message = signatureMessage(key, expire_ms, call, idempotency_key, Buffer.from(vector.body_base64, "base64"));
    assert.equal(Buffer.from(message).toString("base64"), vector.message_base64, name);
    assert.equal(Buffer.from(await signatureChallenge(message)).toString("base64url"), vector.challenge_base64url, name);
  }
});

test("the header of a passkey", () => {
  const signature = new Uint8Array([0xfb, 0xff]).buffer;
  const header = signatureHeader("a/b", 5, "新 &+=", "BA", { signature, authenticatorData: Buffer.from("a"), clientDataJSON: Buffer.from("{}") });
  assert.match(header, /^[!-~]+$/);
  assert.deepEqual(Object.fromEntries(new URLSearchParams(header)), {
    key: "a/b",
    expires: "5",
    idempotency_key: "新 &+=",
    public_key: "BA",
    signature: "-_8",
    authenticator_data: "YQ",
    client_data: "e30",
  });
});

test("a line break cannot move a line into the body", () => {
  assert.throws(() => signatureMessage("k", 5, "POST /v1/transfers", "a\nb", ""), /idempotencyKey: .* line break/);
});
