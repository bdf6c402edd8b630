/** The TypeScript SDK for paycore's HTTP API. `Client` has a method for each operation. */

export { Client } from "./client.js";
export {
  CallError,
  KeyInUseError,
  OutcomeUnknownError,
  PartlyPaidError,
  PaycoreError,
  RefusedError,
  RejectedError,
  UnavailableError,
  WebhookError,
} from "./errors.js";
export { ErrorCode, EventType } from "./generated/catalogue.js";
export type { Schemas } from "./generated/schemas.js";
export { type Input, stringify } from "./json.js";
export { newIdempotencyKey } from "./keys.js";
export { type Assertion, type Device, signatureChallenge, signatureHeader, signatureMessage } from "./signatures.js";
export type { Message } from "./sse.js";
export type { ClientOptions, Options, StreamOptions, WriteOptions } from "./transport.js";
export { Webhook, type WebhookHeaders } from "./webhooks.js";
