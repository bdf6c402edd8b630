/** Verifies and decrypts webhooks. */

import { Webhook as Verifier } from "standardwebhooks";

import { WebhookError } from "./errors.js";
import type { Schemas } from "./generated/schemas.js";
import { decode } from "./json.js";

const ALGORITHM = "AEAD_AES_256_GCM";
const KEY_BYTES = 32;

/** The headers of a `fetch` request, or of a request to Node's HTTP server. */
export type WebhookHeaders = Iterable<[string, string]> | Record<string, string | string[] | undefined>;

/** The keys of an endpoint, as `Client.getEndpointSecret` returns them. Pass both of each during a rotation. */
export class Webhook {
  readonly #verifiers: Verifier[];
  readonly #keys: Uint8Array<ArrayBuffer>[];

  constructor(signingSecrets: string | readonly string[], encryptionKeys: string | readonly string[]) {
    this.#verifiers = some("signingSecrets", signingSecrets).map((secret) => new Verifier(secret));
    this.#keys = some("encryptionKeys", encryptionKeys).map(fromBase64);
    if (this.#keys.some((key) => key.length !== KEY_BYTES)) {
      throw new RangeError(`encryptionKeys: a key is not ${KEY_BYTES} bytes in base64; pass those of the endpoint`);
    }
  }

  /**
   * The event with its `data` decrypted. `body` is the raw body. Throws `WebhookError`.
   *
   * An event can arrive more than once, so deduplicate by its `id`.
   */
  async verify(body: string | Uint8Array, headers: WebhookHeaders): Promise<Schemas["CloudEvent"]> {
    this.#authenticate(body, headers);
    try {
      const event = decode(typeof body === "string" ? body : new TextDecoder().decode(body)) as Schemas["WebhookEvent"];
      return { ...event, data: decode(await this.#decrypt(event)) as Schemas["EventData"] };
    } catch (cause) {
      throw cause instanceof WebhookError ? cause : new WebhookError("the body is not an encrypted event", { cause });
    }
  }

  #authenticate(body: string | Uint8Array, headers: WebhookHeaders): void {
    const pairs = Symbol.iterator in headers ? [...headers] : Object.entries(headers);
    const plain = Object.fromEntries(pairs.map(([name, value]) => [name, [value ?? []].flat().join(" ")]));
    let reason = "";
    for (const verifier of this.#verifiers) {
      try {
        verifier.verify(body, plain, { jsonParse: false });
        return;
      } catch (error) {
        reason = (error as Error).message;
      }
    }
    throw new WebhookError(`the signature is not valid: ${reason}`);
  }

  async #decrypt({ type, data }: Schemas["WebhookEvent"]): Promise<string> {
    if (data.algorithm !== ALGORITHM) {
      throw new WebhookError(`algorithm: ${JSON.stringify(data.algorithm)} is not ${ALGORITHM}; upgrade the SDK`);
    }
    const parameters = { name: "AES-GCM", iv: fromBase64(data.nonce), additionalData: new TextEncoder().encode(type) };
    const ciphertext = fromBase64(data.ciphertext);
    for (const bytes of this.#keys) {
      const key = await crypto.subtle.importKey("raw", bytes, "AES-GCM", false, ["decrypt"]);
      const plaintext = await crypto.subtle.decrypt(parameters, key, ciphertext).catch(() => undefined);
      if (plaintext) return new TextDecoder().decode(plaintext);
    }
    throw new WebhookError("no encryption key decrypts the event; read the endpoint's keys again");
  }
}

function some(name: string, values: string | readonly string[]): readonly string[] {
  const all = [values].flat();
  if (all.length === 0 || !all.every(Boolean)) throw new RangeError(`${name}: a key is missing; pass those of the endpoint`);
  return all;
}

function fromBase64(text: string): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}
