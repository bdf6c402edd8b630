/** Idempotency keys. */

const KEY_BYTES_MAX = 255;

/** A UUIDv7. Store it before you send, and the payment can be retried after your program restarts. */
export function newIdempotencyKey(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  const view = new DataView(bytes.buffer);
  view.setBigUint64(0, (BigInt(Date.now()) << 16n) | 0x7000n | (view.getBigUint64(0) & 0xfffn));
  view.setUint8(8, 0x80 | (view.getUint8(8) & 0x3f));
  const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

/** A key as the quoted string of the `Idempotency-Key` header. */
export function quoteKey(key: string): string {
  const bytes = new TextEncoder().encode(key);
  if (bytes.length === 0 || bytes.length > KEY_BYTES_MAX) {
    throw new RangeError(`idempotencyKey: ${JSON.stringify(key)} has ${bytes.length} bytes; use 1 to ${KEY_BYTES_MAX}`);
  }
  // `fetch` writes each character of a header as one byte, and the gateway reads the bytes as UTF-8.
  return `"${String.fromCharCode(...bytes).replace(/["\\]/g, "\\$&")}"`;
}
