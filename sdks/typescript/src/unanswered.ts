/**
 * Keeps a payment from being made again under a new key while its outcome is unknown.
 *
 * Nobody can tell a second call from a retry, so the client does not guess. It remembers each payment under an invented key
 * that ended without a final answer, and refuses an identical one that has no key.
 */

import { PAYING_ROUTES } from "./generated/catalogue.js";
import { decode, stringify } from "./json.js";
import type { Request } from "./request.js";

/** Beyond it, the oldest is forgotten. */
const PAYMENTS_MAX = 65_536;

/** Whether it moves money again under each new key. */
export function isPayment({ method, route, body }: Request): boolean {
  if (method !== "POST" || !PAYING_ROUTES.has(route.replace(/\{\w+\}/g, "{id}"))) return false;
  const fields = (body ?? {}) as Record<string, unknown>;
  return route === "/v1/accounts" ? Boolean(fields["opening_balance"]) : !fields["out_refund_no"];
}

/** The same for the same fields in any order. */
export function fingerprint(path: string, body = "{}"): string {
  return `${path} ${stringify(sorted(decode(body)))}`;
}

function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (typeof value !== "object" || value === null) return value;
  const fields = Object.entries(value).sort(([one], [other]) => (one < other ? -1 : 1));
  return Object.fromEntries(fields.map(([name, field]) => [name, sorted(field)]));
}

/** The payments of one client whose outcomes are unknown. */
export class Unanswered {
  readonly #fingerprints = new Map<string, string>();
  readonly #keys = new Map<string, Set<string>>();

  get isEmpty(): boolean {
    return this.#fingerprints.size === 0;
  }

  keyOf(payment: string): string | undefined {
    return this.#keys.get(payment)?.values().next().value;
  }

  remember(key: string, payment: string): void {
    this.#fingerprints.set(key, payment);
    this.#keys.set(payment, (this.#keys.get(payment) ?? new Set<string>()).add(key));
    const [oldest] = this.#fingerprints;
    if (oldest && this.#fingerprints.size > PAYMENTS_MAX) this.settle(...oldest);
  }

  settle(key: string, payment: string): void {
    const keys = this.#keys.get(payment);
    if (!keys?.delete(key)) return;
    this.#fingerprints.delete(key);
    if (keys.size === 0) this.#keys.delete(payment);
  }
}
