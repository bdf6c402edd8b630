/** Device signatures: the message that a wallet's device signs, and the header that carries the result. */

/** The ledger allows five minutes. Two leave room for a clock that is wrong in either direction. */
const LIFE_MS = 120_000;

type Bytes = Uint8Array | ArrayBuffer;

/** A passkey's answer to `signatureChallenge(message)`. A browser's `AuthenticatorAssertionResponse` is one. */
export interface Assertion {
  signature: Bytes;
  authenticatorData: Bytes;
  clientDataJSON: Bytes;
}

/** An enrolled key, by the `name` and `public_key` of its `DeviceKey`. */
export interface Device {
  name: string;
  publicKey: string;
  /** Gets a call's message, once. Returns an ECDSA P-256/SHA-256 signature, as DER or 64 bytes, or a passkey's answer. */
  sign: (message: Uint8Array<ArrayBuffer>) => Bytes | Assertion | Promise<Bytes | Assertion>;
  /** In the cluster's time. It defaults to two minutes from now, by this machine's clock. */
  expireMs?: number;
}

/**
 * The bytes that a device signs. `key` is the device key's name.
 * Over HTTP, `call` is `POST /v1/…`. Over gRPC it is the method's path, and `idempotencyKey` is empty.
 */
export function signatureMessage(
  key: string,
  expireMs: number,
  call: string,
  idempotencyKey: string,
  body: Uint8Array | string,
): Uint8Array<ArrayBuffer> {
  for (const [name, line] of Object.entries({ key, call, idempotencyKey })) {
    if (line.includes("\n")) {
      throw new RangeError(`${name}: ${JSON.stringify(line)} has a line break, which cannot be signed; remove it`);
    }
  }
  if (!Number.isSafeInteger(expireMs)) throw new RangeError(`expireMs: ${expireMs} is not a time; pass whole Unix milliseconds`);
  const encoder = new TextEncoder();
  const lines = encoder.encode(`paycore-signature/1\n${key}\n${expireMs}\n${call}\n${idempotencyKey}\n`);
  const bytes = typeof body === "string" ? encoder.encode(body) : body;
  const message = new Uint8Array(lines.length + bytes.length);
  message.set(lines);
  message.set(bytes, lines.length);
  return message;
}

/** The WebAuthn challenge with which a passkey signs a message. */
export async function signatureChallenge(message: Uint8Array<ArrayBuffer>): Promise<Uint8Array<ArrayBuffer>> {
  return new Uint8Array(await crypto.subtle.digest("SHA-256", message));
}

/** The value of `Paycore-Signature`. A request that has it must have no `Idempotency-Key`. */
export function signatureHeader(
  key: string,
  expireMs: number,
  idempotencyKey: string,
  publicKey: string,
  signed: Bytes | Assertion,
): string {
  const parts =
    "signature" in signed
      ? { signature: signed.signature, authenticator_data: signed.authenticatorData, client_data: signed.clientDataJSON }
      : { signature: signed };
  const fields = new URLSearchParams({ key, expires: String(expireMs), idempotency_key: idempotencyKey, public_key: publicKey });
  for (const [name, part] of Object.entries<Bytes | undefined>(parts)) if (part) fields.set(name, toBase64Url(part));
  return fields.toString();
}

/** Has a device sign one call, and returns the header's value. */
export async function signCall(device: Device, call: string, idempotencyKey: string, body: string): Promise<string> {
  const { name, publicKey, expireMs = Date.now() + LIFE_MS } = device;
  const signed = await device.sign(signatureMessage(name, expireMs, call, idempotencyKey, body));
  return signatureHeader(name, expireMs, idempotencyKey, publicKey, signed);
}

function toBase64Url(bytes: Bytes): string {
  const base64 = btoa(String.fromCharCode(...new Uint8Array(bytes)));
  return base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}
