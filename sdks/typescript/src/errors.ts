/** Errors. The class of a failed call says whether money may have moved, and so what to do next. */

import type { Schemas } from "./generated/schemas.js";

/** The base of all the SDK's errors. */
export class PaycoreError extends Error {
  override name = "PaycoreError";

  /** For `JSON.stringify`, which would omit the message and throw on a `bigint`. One above 2^53 becomes a string. */
  toJSON(): unknown {
    const plain = (_: string, value: unknown) => {
      if (typeof value !== "bigint") return value;
      return Number.isSafeInteger(Number(value)) ? Number(value) : value.toString();
    };
    return JSON.parse(JSON.stringify({ ...this, message: this.message }, plain));
  }
}

/** A call failed. */
export class CallError extends PaycoreError {
  override name = "CallError";
  /** The gateway's error document, if it sent one. */
  readonly problem: Schemas["Problem"] | undefined;
  /** The error code of `problem`. */
  readonly code: string | undefined;
  /** The key that the call was sent with, if it takes one. */
  readonly idempotencyKey: string | undefined;

  constructor(message: string, details: { problem?: Schemas["Problem"]; idempotencyKey?: string; cause?: unknown }) {
    super(message, details.cause === undefined ? {} : { cause: details.cause });
    this.problem = details.problem;
    this.code = details.problem?.code;
    this.idempotencyKey = details.idempotencyKey;
  }
}

/** The ledger rejected the request. This is final for its key: fix the cause, and use a new key. */
export class RejectedError extends CallError {
  override name = "RejectedError";
}

/**
 * Another request has the key (`KEY_REUSED`) or may have had it (`KEY_TOO_OLD`), and may have moved money.
 * This is final for the request. Find out what the other one did before you pay with a new key.
 */
export class KeyInUseError extends CallError {
  override name = "KeyInUseError";
}

/** Some legs of a multi-leg transfer came back, and the others stay paid. Send only the returned legs again. */
export class PartlyPaidError extends CallError {
  override name = "PartlyPaidError";
  /** Each returned leg's index in the request, and its error code if that is known. */
  readonly returnedLegs: { index: number; reason: string | undefined }[] = items(this, "returned_legs").map(
    (index, place) => ({ index: Number(index), reason: items(this, "returned_reasons")[place] || undefined }),
  );
  /** The indexes of the legs that stay paid. */
  readonly paidLegs: number[] = items(this, "paid_legs").map(Number);
  /** The transfer's name. It can be missing, mainly below feature level 3. */
  readonly transfer: string | undefined = this.problem?.metadata["transfer"];
}

function items({ problem }: CallError, field: string): string[] {
  const text = problem?.metadata[field];
  return text ? text.split(",") : [];
}

/** The request is invalid, is not allowed, or names an unknown alias, table or outcome. Its key is not used up. */
export class RefusedError extends CallError {
  override name = "RefusedError";
  /** The key of an identical payment whose outcome is unknown, if this one was refused for that. */
  readonly earlierKey: string | undefined = this.problem?.metadata?.["earlier_key"];
}

/** The time ran out or TLS failed, and this call applied nothing. Send it again later, with the same key. */
export class UnavailableError extends CallError {
  override name = "UnavailableError";
}

/**
 * The request may have been applied. Send it again with `idempotencyKey` until you get a final answer.
 * `problem` and `code` are those of the last attempt.
 */
export class OutcomeUnknownError extends CallError {
  override name = "OutcomeUnknownError";
  /** For a batch or a payroll, each item's latest outcome, if any attempt was answered. */
  outcomes: readonly Schemas["Outcome"][] = [];
}

/** A webhook is not authentic, is too old, or cannot be decrypted. */
export class WebhookError extends PaycoreError {
  override name = "WebhookError";
}
