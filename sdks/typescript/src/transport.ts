/**
 * Sends requests: keys, retries, failover and deadlines.
 *
 * Every attempt of a call has the same key and the same bytes. Once an attempt may have been applied, only a success or a
 * rejection settles the call. Any other error is about a later attempt alone, so the call ends as `OutcomeUnknownError`.
 */

import { Batch } from "./batch.js";
import {
  type CallError,
  KeyInUseError,
  OutcomeUnknownError,
  PartlyPaidError,
  RefusedError,
  RejectedError,
  UnavailableError,
} from "./errors.js";
import { REJECTIONS } from "./generated/catalogue.js";
import type { Schemas } from "./generated/schemas.js";
import { decode, encode } from "./json.js";
import { newIdempotencyKey, quoteKey } from "./keys.js";
import { type Request, target } from "./request.js";
import { type Device, signCall } from "./signatures.js";
import { type Message, readMessages } from "./sse.js";
import { fingerprint, isPayment, Unanswered } from "./unanswered.js";

/** Long enough for an attempt that times out, an election and another attempt. */
const TIMEOUT_MS = 30_000;
/** The gateway's own default deadline. */
const ATTEMPT_TIMEOUT_MS = 10_000;
/** A longer timer would fire at once. */
const TIMER_MAX_MS = 2 ** 31 - 1;
/** The gateway retries by itself before it answers, so short pauses suffice. Jitter lengthens each by up to its length. */
const PAUSE_FIRST_MS = 20;
const PAUSE_MAX_MS = 1_000;
/** The gateway gets this part of an attempt's time, so that its verdict arrives before the client gives up. */
const GATEWAY_SHARE = 0.9;
/** The gateway's longest deadline. */
const GATEWAY_TIMEOUT_MAX_MS = 60_000;
/** The wait after `RATE_LIMITED`, for an item of a batch, which has no `Retry-After`. */
const RATE_WINDOW_MS = 1_000;
/** An idle stream carries a heartbeat every 15 s. After three missing ones the connection is dead. */
const STREAM_IDLE_TIMEOUT_MS = 45_000;

const EVENT_STREAM = "text/event-stream";
/** Node's codes for a connection that was never made. A browser gives no reason, so there any request may have arrived. */
const NOT_SENT = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT)$/;
/** Node's codes for a handshake that waiting cannot repair: one side rejects a certificate, or the port has no TLS. */
const TLS_MISMATCH = /CERT|UNABLE_TO_VERIFY_LEAF_SIGNATURE|UNKNOWN_CA|WRONG_VERSION_NUMBER/;
/** This machine, as `URL` writes a host. */
const LOCAL_HOST = /^(localhost|127(\.\d+){3}|0\.0\.0\.0|\[::1?\])$/;

interface Timeouts {
  /** Bounds a call with all its retries. 30 s by default. */
  timeoutMs?: number;
  /** Bounds one request. 10 s by default. */
  attemptTimeoutMs?: number;
}

/** Settings of a client. */
export interface ClientOptions extends Timeouts {
  /** The API key, `pk_…`. */
  apiKey?: string;
  /** Lets `apiKey` go to another machine without TLS. */
  plaintext?: boolean;
  /** The tenant that an operator's key acts for. */
  tenant?: number;
  /** Replaces the global `fetch`, for example to add a proxy or a client certificate. */
  fetch?: typeof fetch;
}

/** Settings of one call. The timeouts replace the client's. */
export interface Options extends Timeouts {
  /** Further headers, such as `Paycore-Proof`. */
  headers?: Record<string, string>;
  /** Cancels the call. A write that may have been applied then fails with `OutcomeUnknownError`. */
  signal?: AbortSignal;
}

/** Settings of a call that takes an idempotency key. */
export interface WriteOptions extends Options {
  /** Without one, the call gets a new key. */
  idempotencyKey?: string;
  /** Signs the call. */
  device?: Device;
}

/** Settings of a stream. The timeouts apply to each connection until it is open. */
export interface StreamOptions extends Options {
  /** The stream starts after this message. */
  lastEventId?: string;
}

type Receive<T> = (response: Response, connection: AbortController) => T | Promise<T>;

/** One attempt failed. Without a `problem`, the gateway's answer is missing or unreadable. */
interface Failure {
  message: string;
  mayHaveApplied: boolean;
  problem?: Schemas["Problem"];
  isTlsMismatch?: boolean;
  waitMs?: number;
  cause?: unknown;
}

/** The gateways of one cluster. */
export class Transport {
  readonly #urls: readonly string[];
  readonly #options: ClientOptions;
  readonly #unanswered = new Unanswered();
  #current = 0;

  constructor(urls: readonly string[], options: ClientOptions) {
    if (urls.length === 0) throw new RangeError("urls: the list is empty; pass the URL of at least one gateway");
    for (const url of urls) {
      if (!/^https?:\/\/[^/?#@\s]+(\/[^?#\s]*)?$/.test(url) || !URL.canParse(url)) {
        throw new RangeError(`urls: ${JSON.stringify(url)} is not a gateway's URL; write it as https://HOST:PORT`);
      }
      const isExposed = url.startsWith("http:") && !LOCAL_HOST.test(new URL(url).hostname);
      if (isExposed && options.apiKey !== undefined && !options.plaintext) {
        throw new RangeError(`urls: ${url} would get apiKey without TLS; use https://, or pass plaintext: true`);
      }
    }
    this.#urls = urls.map((url) => url.replace(/\/+$/, ""));
    this.#options = options;
  }

  /** The decoded response. */
  json<T>(request: Request, options: WriteOptions = {}): Promise<T> {
    return this.#call(request, options, async (response) => decode(await response.text()) as T);
  }

  /** The whole body of the response. */
  download(request: Request, options: WriteOptions = {}): Promise<Uint8Array> {
    return this.#call(request, options, async (response) => new Uint8Array(await response.arrayBuffer()));
  }

  /** The rows of all pages. A page can be empty although more follow. */
  async *rows<T>(request: Request, options: Options = {}): AsyncGenerator<T, void> {
    for (;;) {
      const page = await this.json<{ data: T[]; has_more: boolean; next_cursor: string | null }>(request, options);
      yield* page.data;
      if (!page.has_more || !page.next_cursor) return;
      request = { ...request, query: { ...request.query, cursor: page.next_cursor } };
    }
  }

  /** The messages of a stream. One that `resumes` has no end: it reconnects after the last id that it saw. */
  async *stream<T>(request: Request, options: StreamOptions = {}, resumes = false): AsyncGenerator<Message<T>, void> {
    let id = options.lastEventId;
    let failures = 0;
    for (;;) {
      const headers = { ...options.headers, Accept: EVENT_STREAM, ...(id ? { "Last-Event-ID": id } : {}) };
      const body = await this.#call(request, { ...options, headers }, openStream);
      for await (const message of readMessages(chunks(body, options.signal))) {
        id = message.id ?? id;
        if (message.data === "") continue;
        failures = 0;
        yield { id, event: message.event, data: decode(message.data) as T };
      }
      options.signal?.throwIfAborted();
      if (!resumes) {
        if (body.broke === undefined) return;
        const Kind = request.safety === "read" ? UnavailableError : OutcomeUnknownError;
        throw new Kind(`the stream broke off: ${describe(body.broke)}`, { cause: body.broke });
      }
      await sleep(pauseMs(failures++), options.signal);
    }
  }

  async #call<T>(request: Request, options: WriteOptions, receive: Receive<T>): Promise<T> {
    const { signal, device } = options;
    const timeoutMs = this.#limit("timeoutMs", options, TIMEOUT_MS);
    const attemptTimeoutMs = this.#limit("attemptTimeoutMs", options, ATTEMPT_TIMEOUT_MS);
    const key = request.safety === "keyed" ? (options.idempotencyKey ?? newIdempotencyKey()) : undefined;
    const path = target(request);
    const body = request.body === undefined ? undefined : encode(request.body, "body");
    const init = { method: request.method, headers: this.#headers(options, key, body !== undefined), body, signal };
    const isKeyInvented = key !== undefined && key !== options.idempotencyKey;
    const payment = () => (isPayment(request) ? fingerprint(path, body) : undefined);
    const settle = () => {
      const sent = key === undefined || this.#unanswered.isEmpty ? undefined : payment();
      if (key && sent) this.#unanswered.settle(key, sent);
    };
    if (isKeyInvented && !this.#unanswered.isEmpty) refuseRepetition(this.#unanswered.keyOf(payment() ?? ""));
    const batch = request.safety === "batch" ? new Batch(body ?? "{}") : undefined;

    signal?.throwIfAborted();
    if (device) {
      if (key === undefined || request.method !== "POST") {
        throw new RangeError(`device: ${request.route} is no POST with an idempotency key; send it unsigned`);
      }
      // The signature's header names the key.
      init.headers.delete("Idempotency-Key");
      init.headers.set("Paycore-Signature", await signCall(device, `POST ${path.replace(/\?.*/, "")}`, key, body ?? ""));
      signal?.throwIfAborted();
    }
    // The time limit starts after signing, since a person may have been asked.
    const deadline = performance.now() + timeoutMs;
    let isUnknown = false;
    const tlsMismatches = new Set<number>();
    for (let failures = 0; ; failures++) {
      const gateway = this.#current;
      const leftMs = Math.max(1, Math.min(attemptTimeoutMs, deadline - performance.now()));
      let result = await this.#attempt(`${this.#urls[gateway]}${path}`, init, leftMs, receive);
      if (batch) result = gather(batch, result, init);
      if ("value" in result) {
        settle();
        return result.value;
      }

      const { problem } = result;
      isUnknown ||= result.mayHaveApplied && request.safety !== "read";
      if (result.isTlsMismatch) tlsMismatches.add(gateway);
      const isRetryable = problem?.retryable ?? tlsMismatches.size < this.#urls.length;
      // The rate limit is the tenant's, so it says nothing against this gateway. Nor does a cancellation.
      if (isRetryable && problem?.code !== "RATE_LIMITED" && !signal?.aborted) {
        this.#current = (gateway + 1) % this.#urls.length;
      }
      const waitMs = (result.waitMs ?? 0) + pauseMs(failures);
      const couldApplyTwice = isUnknown && request.safety === "unkeyed";
      const retries = isRetryable && !couldApplyTwice && performance.now() + waitMs < deadline;
      if (retries) await sleep(waitMs, signal);
      if (isRetryable && !isUnknown) signal?.throwIfAborted();
      if (retries && !signal?.aborted) continue;

      const error = verdict(result, isUnknown, key, batch);
      if (error instanceof RejectedError || error instanceof KeyInUseError || error instanceof PartlyPaidError) settle();
      const sent = isKeyInvented && error instanceof OutcomeUnknownError ? payment() : undefined;
      if (key && sent) this.#unanswered.remember(key, sent);
      throw error;
    }
  }

  async #attempt<T>(
    url: string,
    init: RequestInit & { headers: Headers },
    leftMs: number,
    receive: Receive<T>,
  ): Promise<{ value: T } | Failure> {
    const send = this.#options.fetch ?? fetch;
    const { host } = new URL(url);
    const connection = new AbortController();
    const cancel = () => connection.abort(init.signal?.reason);
    const timer = setTimeout(() => connection.abort(new Error(`timed out after ${Math.round(leftMs)} ms`)), leftMs);
    init.signal?.addEventListener("abort", cancel);
    init.headers.set("Grpc-Timeout", `${Math.ceil(Math.min(leftMs * GATEWAY_SHARE, GATEWAY_TIMEOUT_MAX_MS))}m`);
    try {
      const response = await send(url, { ...init, signal: connection.signal, redirect: "manual" });
      return response.ok ? { value: await receive(response, connection) } : await failure(response, host);
    } catch (cause) {
      connection.abort();
      const code = (cause as { cause?: { code?: string } } | undefined)?.cause?.code ?? "";
      if (TLS_MISMATCH.test(code)) {
        const advice = "check the URL and any client certificate, and name the cluster's CA in NODE_EXTRA_CA_CERTS";
        const message = `the TLS handshake with ${host} failed: ${describe(cause)}; ${advice}`;
        return { message, mayHaveApplied: false, isTlsMismatch: true, cause };
      }
      const message = `no readable response from ${host}: ${describe(cause)}`;
      return { message, mayHaveApplied: !NOT_SENT.test(code), cause };
    } finally {
      clearTimeout(timer);
      init.signal?.removeEventListener("abort", cancel);
    }
  }

  /** A bad header must fail here. In `fetch` it would look like a network fault, and be retried. */
  #headers(options: Options, key: string | undefined, hasBody: boolean): Headers {
    const { apiKey, tenant } = this.#options;
    const headers = new Headers();
    const set = (name: string, value: string) => {
      if (/[^\x20-\x7e\x80-\xff]/.test(value)) {
        // The value may be a secret.
        throw new RangeError(`header ${name} has a control character or a wide character; remove it`);
      }
      headers.set(name, value);
    };
    if (apiKey !== undefined) set("Authorization", `Bearer ${apiKey}`);
    if (tenant !== undefined) set("Paycore-Tenant", String(tenant));
    for (const [name, value] of Object.entries(options.headers ?? {})) set(name, value);
    if (hasBody) set("Content-Type", "application/json");
    if (key !== undefined) {
      if (headers.has("Idempotency-Key")) {
        throw new RangeError("headers: Idempotency-Key is set by the client; pass idempotencyKey instead");
      }
      set("Idempotency-Key", quoteKey(key));
    }
    return headers;
  }

  #limit(name: keyof Timeouts, options: Timeouts, fallback: number): number {
    const value = options[name] ?? this.#options[name] ?? fallback;
    if (!(value > 0 && value <= TIMER_MAX_MS)) {
      throw new RangeError(`${name}: ${value} is not a time limit; pass 1 to ${TIMER_MAX_MS} milliseconds`);
    }
    return value;
  }
}

async function failure(response: Response, host: string): Promise<Failure> {
  const text = await response.text();
  const retryAfter = response.headers.get("Retry-After") ?? "";
  const waitMs = /^\d+$/.test(retryAfter) ? Number(retryAfter) * 1_000 : 0;
  if (response.headers.get("Content-Type")?.startsWith("application/problem+json")) {
    const problem = decode(text) as Schemas["Problem"] | null;
    if (typeof problem?.code === "string" && typeof problem.retryable === "boolean") {
      return { message: `${problem.code}: ${problem.detail}`, mayHaveApplied: problem.outcome === "unknown", problem, waitMs };
    }
  }
  // A proxy's own error does not say whether the gateway got the request.
  return { message: `HTTP ${response.status} from ${host}, without an error code`, mayHaveApplied: true, waitMs };
}

/** A batch's answer fails the attempt while items may be retried. The next attempt sends those. */
function gather<T>(batch: Batch, result: { value: T } | Failure, init: RequestInit): { value: T } | Failure {
  if (!("value" in result)) {
    if (result.mayHaveApplied) batch.loseAnswer();
    return result;
  }
  const failed = batch.take((result.value as Schemas["Outcomes"]).outcomes);
  if (!failed) return { value: { ...result.value, outcomes: batch.outcomes } };
  init.body = batch.rest();
  const { code, message: detail } = failed;
  const problem = { code, detail, retryable: true, metadata: {} } as Schemas["Problem"];
  return { message: `${code}: ${detail}`, mayHaveApplied: true, problem, waitMs: code === "RATE_LIMITED" ? RATE_WINDOW_MS : 0 };
}

function refuseRepetition(earlierKey: string | undefined): void {
  if (earlierKey === undefined) return;
  const detail =
    `not sent, because an identical payment with the key ${earlierKey} has an unknown outcome; ` +
    "pass that as idempotencyKey to resume it, or a new key to pay again";
  const metadata: Record<string, string> = { earlier_key: earlierKey };
  const problem = { code: "MISSING_KEY", detail, retryable: false, metadata } as Schemas["Problem"];
  throw new RefusedError(`MISSING_KEY: ${detail}`, { problem });
}

function verdict({ message, problem, cause }: Failure, isUnknown: boolean, idempotencyKey?: string, batch?: Batch): CallError {
  const details = { problem, idempotencyKey, cause };
  // An older gateway calls a partly paid transfer RETURNED.
  const mayBePaid = problem?.metadata?.["paid_legs"] ?? problem?.metadata?.["returned_legs"];
  if (problem?.code === "PARTLY_PAID" || (problem?.code === "RETURNED" && mayBePaid)) return new PartlyPaidError(message, details);
  // The rejection of a whole batch is not the outcome of its items.
  if (problem && REJECTIONS.has(problem.code) && !(batch && isUnknown)) {
    const isKeyInUse = problem.code === "KEY_REUSED" || problem.code === "KEY_TOO_OLD";
    return isKeyInUse ? new KeyInUseError(message, details) : new RejectedError(message, details);
  }
  if (isUnknown) {
    const error = new OutcomeUnknownError(`the request may have been applied; the last attempt got ${message}`, details);
    error.outcomes = batch?.outcomes ?? [];
    return error;
  }
  return problem && !problem.retryable ? new RefusedError(message, details) : new UnavailableError(message, details);
}

/** The body of a stream. `broke` is the error that ended it, if any. */
interface OpenStream {
  reader: ReadableStreamDefaultReader<Uint8Array>;
  connection: AbortController;
  broke?: unknown;
}

function openStream(response: Response, connection: AbortController): OpenStream {
  if (!response.body || !response.headers.get("Content-Type")?.startsWith(EVENT_STREAM)) {
    throw new Error(`the response is not ${EVENT_STREAM}`);
  }
  return { reader: response.body.getReader(), connection };
}

/** Reads until the stream ends, breaks, goes silent or is cancelled, and then closes its connection. */
async function* chunks(stream: OpenStream, signal?: AbortSignal): AsyncGenerator<Uint8Array, void> {
  const close = () => stream.connection.abort();
  signal?.addEventListener("abort", close);
  try {
    while (!signal?.aborted) {
      const timer = setTimeout(close, STREAM_IDLE_TIMEOUT_MS);
      const { done, value } = await stream.reader.read().finally(() => clearTimeout(timer));
      if (done) return;
      yield value;
    }
  } catch (cause) {
    stream.broke = cause;
  } finally {
    signal?.removeEventListener("abort", close);
    close();
  }
}

function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? `${error.message} (${error.cause.message})` : error.message;
}

function pauseMs(failures: number): number {
  return Math.min(PAUSE_FIRST_MS * 2 ** failures, PAUSE_MAX_MS) * (1 + Math.random());
}

/** Ends early if the call is cancelled. */
function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const wake = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", wake);
      resolve();
    };
    const timer = setTimeout(wake, signal?.aborted ? 0 : ms);
    signal?.addEventListener("abort", wake);
  });
}
