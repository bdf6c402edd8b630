/** A request, and how its path and query are written. */

import { digits } from "./json.js";

/**
 * How a second copy of a request is made harmless. A `read` changes nothing, a `keyed` request carries an
 * `Idempotency-Key`, and a `batch` has a key in each item. Nothing protects an `unkeyed` one.
 */
export type Safety = "read" | "keyed" | "batch" | "unkeyed";

/** An operation with its arguments. `ids` fill the `{parameters}` of `route`, in order. */
export interface Request {
  method: string;
  route: string;
  safety: Safety;
  ids?: readonly string[];
  query?: object;
  body?: unknown;
}

/** The parameters that may lack a value. Any other may be a filter, whose loss would show a customer everybody's rows. */
const MAY_BE_ABSENT = new Set(["at", "cursor", "from", "limit", "oldest_first", "since", "stale_ok", "to", "until"]);

/** The path and the query string. */
export function target(request: Request): string {
  const path = fill(request.route, [...(request.ids ?? [])]);
  const pairs = Object.entries(request.query ?? {}).flatMap(([name, value]) => flatten(name, value));
  return pairs.length > 0 ? `${path}?${new URLSearchParams(pairs).toString()}` : path;
}

/** Responses give resource names, such as `charges/chg_…`, so those are accepted in place of ids. */
function fill(route: string, ids: string[]): string {
  let named = new Map<string, string>();
  return route.replace(/([^/]*)\/\{(\w+)\}/g, (_, collection: string, parameter: string) => {
    const value = ids.shift() ?? "";
    if (value !== "") named = idsInName(route, value);
    const parts = value.split("/");
    const id = named.get(`{${parameter}}`) ?? (parts.at(-2) === collection ? (parts.at(-1) ?? "") : value);
    // These would turn the path into that of another route.
    if (["", ".", ".."].includes(id)) {
      throw new RangeError(`${parameter}: ${JSON.stringify(value)} is not an id; pass an id or a resource name`);
    }
    return `${collection}/${encodeURIComponent(id)}`;
  });
}

/** The ids by `{parameter}`, if the route starts with the name. A card's name thus cannot close its account. */
function idsInName(route: string, name: string): Map<string, string> {
  const steps = route.replace(/:.*/, "").split("/").slice(2);
  const pairs = name.split("/").map((part, index) => [steps[index] ?? "", part] as const);
  const fits = pairs.length <= steps.length && pairs.every(([step, part]) => step === part || step.startsWith("{"));
  return new Map(fits ? pairs : []);
}

function flatten(name: string, value: unknown): [string, string][] {
  // An empty string is a value like any other in a metadata pair.
  if (typeof value === "string" && (value !== "" || name.includes("["))) return [[name, value]];
  if (typeof value === "boolean") return [[name, String(value)]];
  if (typeof value === "number" || typeof value === "bigint") return [[name, digits(value, name)]];
  if (value instanceof Date) return [[name, value.toISOString()]];
  const pairs = Array.isArray(value)
    ? value.flatMap((item) => flatten(name, item))
    : Object.entries(value ?? {}).flatMap(([key, item]) => flatten(`${name}[${key}]`, item));
  if (pairs.length === 0 && !MAY_BE_ABSENT.has(name)) {
    throw new RangeError(`${name}: ${JSON.stringify(value)} would be ignored; pass a value, or leave the parameter out`);
  }
  return pairs;
}
