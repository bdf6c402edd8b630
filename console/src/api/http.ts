// Calls to the gateway that served the page.

import { parse, stringify } from './json';

interface ProblemDocument {
  code: string;
  detail: string;
  outcome?: string;
  retryable?: boolean;
}

/** An error of the API, or `UNREACHABLE` if no answer came from it. */
export class Problem extends Error {
  readonly code: string;
  /** Whether the request must be sent again under the same idempotency key. */
  readonly isOpen: boolean;

  constructor(document: ProblemDocument) {
    super(document.detail);
    this.code = document.code;
    this.isOpen = document.retryable === true || document.outcome === 'unknown';
  }
}

/** Who calls. The session sets these. */
export const credentials = { apiKey: '', tenant: '', onRefused: () => {} };

const unreachable = (detail: string) => new Problem({ code: 'UNREACHABLE', detail, outcome: 'unknown' });

async function call(path: string, init: RequestInit, headers: Record<string, string> = {}): Promise<string> {
  if (credentials.apiKey) headers['Authorization'] = `Bearer ${credentials.apiKey}`;
  if (credentials.tenant) headers['Paycore-Tenant'] = credentials.tenant;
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
  if (response.status === 401) credentials.onRefused();
  throw new Problem(JSON.parse(text));
}

export const getText = (path: string) => call(path, {});

export async function get<T>(path: string): Promise<T> {
  return parse(await getText(path)) as T;
}

export async function post<T>(path: string, body: unknown, key?: string): Promise<T> {
  const headers = { 'Content-Type': 'application/json', ...(key && { 'Idempotency-Key': key }) };
  return parse(await call(path, { method: 'POST', body: stringify(body) }, headers)) as T;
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
