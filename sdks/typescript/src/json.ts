/** JSON with exact integers. A balance can reach 10^18, and `JSON.parse` rounds above 2^53. */

import { parse, parseNumberAndBigInt, stringify as stringifyExactly } from "lossless-json";

/** A type as it is sent: an integer may be a `bigint`, or a `number` below 2^53. */
export type Input<T> = T extends bigint
  ? bigint | number
  : T extends (infer Item)[]
    ? readonly Input<Item>[]
    : T extends object
      ? { [Key in keyof T]: Input<T[Key]> }
      : T;

/** Every integer becomes a `bigint`, whatever its size, so that a field has one type. */
export function decode(text: string): unknown {
  return parse(text, null, parseNumberAndBigInt);
}

/** `JSON.stringify` for responses and events: it writes a `bigint` as a number, with all its digits. */
export function stringify(value: unknown, indent?: number): string {
  return stringifyExactly(value, null, indent) ?? "null";
}

/** `field` names the value in an error. */
export function encode(value: unknown, field: string): string {
  if (typeof value === "bigint" || typeof value === "number") return digits(value, field);
  if (Array.isArray(value)) return `[${value.map((item, index) => encode(item, `${field}[${index}]`)).join(",")}]`;
  if (typeof value !== "object" || value === null || value instanceof Date) return JSON.stringify(value ?? null);
  const members = Object.entries(value).filter(([, item]) => item !== undefined);
  return `{${members.map(([name, item]) => `${JSON.stringify(name)}:${encode(item, `${field}.${name}`)}`).join(",")}}`;
}

/** Refuses a `number` that may already have been rounded. */
export function digits(value: bigint | number, field: string): string {
  if (typeof value === "number" && !(Math.abs(value) <= Number.MAX_SAFE_INTEGER)) {
    throw new RangeError(`${field}: ${value} is not exact as a number; pass a bigint`);
  }
  return value.toString();
}
