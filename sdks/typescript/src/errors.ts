/** Errors. The class of a failed call says whether money may have moved, and so what to do next. */

import type { Schemas } from "./generated/schemas.js";

/** The base of all the SDK's errors. */
export class PaycoreError extends Error {
  override name = "PaycoreError";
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

/** The request is invalid, is not allowed, or names something that does not exist. Its key is not used up. */
export class RefusedError extends CallError {
  override name = "RefusedError";
}

/** The time ran out, and this call applied nothing. Send it again later, with the same key. */
export class UnavailableError extends CallError {
  override name = "UnavailableError";
}

/**
 * The request may have been applied. Send it again with `idempotencyKey` until it succeeds or is rejected.
 * `problem` and `code` are those of the last attempt.
 */
export class OutcomeUnknownError extends CallError {
  override name = "OutcomeUnknownError";
}

/** A webhook is not authentic, is too old, or cannot be decrypted. */
export class WebhookError extends PaycoreError {
  override name = "WebhookError";
}
