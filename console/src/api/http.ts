// Calls to the gateway that served the page.

import { parse, stringify } from './json';
import type { Money, Page } from './resources';

export interface InvalidField { detail: string; pointer?: string; parameter?: string; header?: string }

interface ProblemDocument {
  code: string;
  detail: string;
  outcome?: string;
  retryable?: boolean;
  metadata?: Record<string, string>;
  errors?: InvalidField[];
}

/** An error of the API, or `UNREACHABLE` if no answer came from it. */
export class Problem extends Error {
  readonly code: string;
  /** Whether the request may have been applied. */
  readonly isUnknown: boolean;
  /** Whether the request must be sent again under the same idempotency key. */
  readonly isOpen: boolean;
  /** Whether it is the stored rejection of an earlier request with the same key. */
  isReplayed = false;
  readonly metadata: Record<string, string>;
  readonly fields: InvalidField[];

  /** The amounts in `metadata` are minor units of the request's `currency`. */
  constructor(document: ProblemDocument, readonly currency?: string) {
    super(document.detail);
    this.code = document.code;
    this.isUnknown = document.outcome === 'unknown';
    this.isOpen = document.retryable === true || this.isUnknown;
    this.metadata = document.metadata ?? {};
    this.fields = document.errors ?? [];
  }
}

/** Who calls, which the session sets, and why, which an action sets while it runs. */
export const credentials = { apiKey: '', tenant: '', reason: '', onRefused: (() => {}) as (apiKey: string, problem: Problem) => void };

export interface Write { path: string; body: object; key: string; currency?: string }

/** An action sets `before` while it runs. It sees each write that has an idempotency key, and stops it by throwing. */
export const writes: { before?: (write: Write) => void } = {};

const unreachable = (detail: string) => new Problem({ code: 'UNREACHABLE', detail, outcome: 'unknown' });

/** A little over the gateway's longest deadline. Without it, a silent connection would block a dialog for good. */
const WAIT_MS = 70_000;

async function call(path: string, init: RequestInit, headers: Record<string, string> = {}, currency?: string): Promise<string> {
  const { apiKey } = credentials;
  if (apiKey) headers['Authorization'] = `Bearer ${apiKey}`;
  if (credentials.tenant) headers['Paycore-Tenant'] = credentials.tenant;
  if (credentials.reason && init.method === 'POST') headers['Paycore-Reason'] = encodeURIComponent(credentials.reason);
  let response: Response;
  let text: string;
  try {
    response = await fetch(`/v1/${path}`, { ...init, headers, cache: 'no-store' });
    text = await response.text();
  } catch (error) {
    throw unreachable(String(error));
  }
  if (response.ok) return text;
  if (!response.headers.get('Content-Type')?.includes('problem+json')) throw unreachable(`HTTP ${response.status}`);
  const problem = new Problem(JSON.parse(text), currency);
  problem.isReplayed = response.headers.has('Idempotent-Replayed');
  if (response.status === 401) credentials.onRefused(apiKey, problem);
  throw problem;
}

/** A download, which takes as long as it needs. */
export const getText = (path: string) => call(path, {});

export async function get<T>(path: string, headers?: Record<string, string>): Promise<T> {
  const currency = /[?&]currency_code=(\w+)/.exec(path)?.[1];
  return parse(await call(path, { signal: AbortSignal.timeout(WAIT_MS) }, headers, currency)) as T;
}

const currencyOf = (body: object) => Object.values(body).map((value?: Partial<Money>) => value?.currency).find(Boolean);

/** A device's signature of one request, as its header. It names the idempotency key itself. */
export interface Signed { signature: string }

/** Name the `currency` of a request that moves money but has no amount in its body. */
export async function post<T>(path: string, body: object, key?: string | Signed, currency = currencyOf(body)): Promise<T> {
  if (typeof key === 'string') writes.before?.({ path, body, key, currency });
  const headers = { 'Content-Type': 'application/json', ...(typeof key === 'object' ? { 'Paycore-Signature': key.signature } : key && { 'Idempotency-Key': key }) };
  return parse(await call(path, { method: 'POST', body: stringify(body), signal: AbortSignal.timeout(WAIT_MS) }, headers, currency)) as T;
}

/** Reads a list, 1,000 rows at a time, until it ends or has given enough. It `isCut` if `pagesMax` stopped it first. */
export async function scan<T>(path: string, pagesMax: number, isEnough?: (rows: T[]) => boolean): Promise<{ rows: T[]; isCut: boolean }> {
  const rows: T[] = [];
  let cursor: string | null = null;
  for (let pages = 0; pages < pagesMax; pages++) {
    const page: Page<T> = await get(withQuery(path, { limit: 1000, cursor }));
    rows.push(...page.data);
    if (!page.has_more || isEnough?.(rows)) return { rows, isCut: false };
    cursor = page.next_cursor;
  }
  return { rows, isCut: true };
}

/** A path with those of the parameters that have a value. */
export function withQuery(path: string, parameters: Record<string, string | number | boolean | null | undefined>): string {
  const pairs = Object.entries(parameters).filter(([, value]) => value || value === 0);
  const query = new URLSearchParams(pairs.map(([name, value]) => [name, String(value)])).toString();
  return query ? `${path}${path.includes('?') ? '&' : '?'}${query}` : path;
}

/** The id at the end of a resource name. */
export const idOf = (name: string) => name.slice(name.lastIndexOf('/') + 1);

/** The resource name of an id that a person typed, or that the address bar has. */
export const nameOf = (collection: string, id: string) => `${collection}/${encodeURIComponent(id)}`;

/** A resource that may not exist, or may be another tenant's. */
export async function getOptional<T>(path: string): Promise<T | undefined> {
  try {
    return await get<T>(path);
  } catch (error) {
    if (error instanceof Problem && error.code.endsWith('_NOT_FOUND')) return undefined;
    throw error;
  }
}
